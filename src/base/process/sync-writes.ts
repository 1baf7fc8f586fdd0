// A worker process writes synchronously, so that its messages arrive even if it exits right afterwards.

import { Buffer } from 'node:buffer';
import { writeSync } from 'node:fs';
import type { Writable } from 'node:stream';
import { serialize } from 'node:v8';
import { UP_FD } from '../platform/node/descriptors.js';
import { EMPTY_HEADER } from '../platform/node/framing.js';
import { OUTPUT_SENT } from '../platform/node/marks.js';
import type { Envelope, Output } from '../protocol/handshake.js';

/** Node writes less than 2 GiB at once. */
const MAX_WRITE = 2 ** 30;

/** Nothing notifies this cell, so `Atomics.wait` on it is a synchronous sleep. */
const SLEEP = new Int32Array(new SharedArrayBuffer(4));
export const fdOf = (stream: Output['stream']): number => (stream === 'stdout' ? 1 : 2);

/** Writes all bytes, and blocks while the pipe is full. Returns false if its reader has closed it. */
export function writeAll(fd: number, bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length;) {
    try {
      at += writeSync(fd, bytes.subarray(at, at + MAX_WRITE));
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'EPIPE' || code === 'ECONNRESET') return false;
      if (code !== 'EAGAIN') throw error;
      // The pipe is full and in non-blocking mode. Try again in a millisecond.
      Atomics.wait(SLEEP, 0, 0, 1);
    }
  }
  return true;
}

/**
 * Sends the pool a notice: a message about this process, and not about a task. It builds the header itself, because the
 * preload does not include the library's encoder. Returns false if the pool is gone.
 */
export function writeNotice(notice: Envelope['rearguard']): boolean {
  const frame = serialize({ rearguard: notice });
  const bytes = Buffer.concat([EMPTY_HEADER, frame]);
  // The header begins with the length of the message.
  bytes.writeUInt32LE(frame.length);
  return writeAll(UP_FD, bytes);
}

/**
 * Returns the members to assign to a stdout or stderr stream, so that it sends its writes to the pool (see output.ts).
 * Once the pool is gone, the stream writes to its file descriptor instead.
 */
export function forwarding(stream: Output['stream']): object {
  const write: Writable['_write'] = (data, encoding, written) => {
    const bytes = Buffer.from(data, encoding);
    // `serialize` gives a Buffer a format of Node's own, which the pool's plain V8 `Deserializer` cannot read. So each
    // byte travels as one character.
    const chunk = bytes.toString('latin1');
    // Only threads use `resume`, to wait for a slow reader. A process waits in `writeAll`.
    const isSent = writeNotice({ type: 'output', stream, chunk, resume: undefined });
    if (!isSent) writeAll(fdOf(stream), bytes);
    // The pool can also read results from the lease file, so a later result could arrive before this output. Tell the
    // worker runtime, which prevents that.
    (process as NodeJS.EventEmitter).emit(OUTPUT_SENT);
    written();
  };
  // Without `_writev`, buffered writes go through `_write` too.
  return { fd: fdOf(stream), _write: write, _writev: undefined };
}
