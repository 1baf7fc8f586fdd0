// A worker process's end of the pipes to its pool. It is a separate entry point, which threads do not load.

import { Buffer } from 'node:buffer';
import { writeSync } from 'node:fs';
import { Socket, type SocketConstructorOpts } from 'node:net';
import type { Writable } from 'node:stream';
import { type ForwardMessage, MessageReader, toBytes } from '../platform/node/framing.js';
import { type DisplayMessage, ERASE_BELOW, endsLine, interceptTerminalWrites } from '../platform/node/live-display.js';
import { DOWN_FD, LEASES_FD, UP_FD, workerProcess } from '../platform/node/marks.js';
import { encodeError } from '../protocol/errors.js';
import type { DownFrame } from '../protocol/frames.js';
import type { Envelope, Output, WorkerInit } from '../protocol/handshake.js';
import { WorkerLeaseFile } from './lease-file.js';

/** The maximum size of one read. */
const READ_BYTES = 262_144;

/** When the parent process exits, the worker handles this frame, which aborts its tasks and runs its teardown. */
const STOP: DownFrame = { type: 'stop', abort: encodeError(new Error('the parent process has exited')) };

/** Reads the frames that the pool sends to this worker process. */
export function readFromPool(receive: (frame: unknown) => void, unreadable: (error: unknown) => void): Socket {
  let stopErasing: (() => void) | undefined;
  const reader = new MessageReader((message) => {
    const stream = (message as Partial<ForwardMessage> | undefined)?.rearguardForward;
    if (stream) return forwardToPool(stream);
    const hasDisplay = (message as Partial<DisplayMessage> | undefined)?.rearguardDisplay;
    if (hasDisplay === undefined) return receive(message);
    stopErasing?.();
    stopErasing = hasDisplay ? eraseBeforeWrites() : undefined;
  }, unreadable);
  const socket = new Socket({
    fd: DOWN_FD,
    readable: true,
    writable: false,
    // One buffer for all reads. A message that has arrived is copied from it.
    onread: {
      buffer: Buffer.allocUnsafeSlow(READ_BYTES),
      callback: (size: number, buffer: Uint8Array) => {
        reader.push((buffer as Buffer).subarray(0, size));
        return true;
      },
    },
  } as SocketConstructorOpts);
  const closed = (): void => {
    workerProcess()?.orphaned();
    receive(STOP);
  };
  socket.resume();
  return socket.on('error', closed).on('end', closed);
}

/** Sends what is written to a stream to the pool, instead of to the file descriptor that this process has inherited. */
function forwardToPool(stream: Output['stream']): void {
  const write: Writable['_write'] = (data, encoding, written) => {
    const chunk = Buffer.from(data, encoding);
    writeToPool({ rearguard: { type: 'output', stream, chunk, resume: undefined } } satisfies Envelope);
    written();
  };
  Object.assign(process[stream], { _write: write, _writev: undefined });
}

/** Keeps what this process prints from mixing with the progress display of its parent. */
function eraseBeforeWrites(): () => void {
  let isAtLineStart = true;
  return interceptTerminalWrites((bytes, write) => {
    // Within a line, the bytes may continue a character or an escape sequence. Joining them leaves the parent no time
    // to draw in between.
    write(isAtLineStart ? Buffer.concat([Buffer.from(ERASE_BELOW), bytes]) : bytes);
    isAtLineStart = endsLine(bytes);
  });
}

/**
 * Writes a message synchronously, so that it arrives even if this process exits right afterwards. It blocks while the
 * pipe is full. Transferable objects are copied.
 */
export function writeToPool(message: unknown): void {
  let rest: Uint8Array = toBytes(message);
  while (rest.length > 0) rest = rest.subarray(write(rest));
}

/** See `WorkerChannel.withLeaseFile`. */
export function withLeaseFile(workerInit: WorkerInit): WorkerInit {
  const leaseFile = new WorkerLeaseFile(LEASES_FD, workerInit.concurrency);
  return { ...workerInit, block: leaseFile.block, leaseFile };
}

/** Node writes less than 2 GiB at once. */
const MAX_WRITE = 2 ** 30;

const SLEEP = new Int32Array(new SharedArrayBuffer(4));

function write(bytes: Uint8Array): number {
  try {
    return writeSync(UP_FD, bytes.subarray(0, MAX_WRITE));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // The parent has closed the pipe. That is detected separately, and ends this process.
    if (code === 'EPIPE' || code === 'ECONNRESET') return bytes.length;
    if (code !== 'EAGAIN') throw error;
    Atomics.wait(SLEEP, 0, 0, 1);
    return 0;
  }
}
