// A worker process's end of the pipes to its pool. It is a separate entry point, which threads do not load.

import { Buffer } from 'node:buffer';
import { Socket, type SocketConstructorOpts } from 'node:net';
import { DOWN_FD, LEASES_FD, UP_FD } from '../platform/node/descriptors.js';
import { type ForwardMessage, MessageReader, toBytes } from '../platform/node/framing.js';
import { type DisplayMessage, ERASE_BELOW, endsLine, interceptTerminalWrites } from '../platform/node/live-display.js';
import { workerProcess } from '../platform/node/marks.js';
import { encodeError } from '../protocol/errors.js';
import type { DownFrame } from '../protocol/frames.js';
import type { WorkerInit } from '../protocol/handshake.js';
import { WorkerLeaseFile } from './lease-file.js';
import { forwarding, writeAll } from './sync-writes.js';

/** The maximum size of one read. */
const READ_BYTES = 262_144;

/** When the parent process exits, the worker handles this frame, which aborts its tasks and runs its teardown. */
const STOP: DownFrame = { type: 'stop', abort: encodeError(new Error('the parent process has exited')) };

/**
 * Passes the pool's frames to `receive`, and a `stop` frame when the pipe closes, which means that the pool is gone.
 * The two messages that concern the output of this process are handled here instead.
 */
export function readFromPool(receive: (frame: unknown) => void, unreadable: (error: unknown) => void): Socket {
  let stopErasing: (() => void) | undefined;
  const reader = new MessageReader((message) => {
    const stream = (message as Partial<ForwardMessage> | undefined)?.rearguardForward;
    const hasDisplay = (message as Partial<DisplayMessage> | undefined)?.rearguardDisplay;
    if (stream) {
      // The application has replaced `write` on this stream in the pool's process, so the output must go there.
      Object.assign(process[stream], forwarding(stream));
    } else if (hasDisplay !== undefined) {
      // `showProgress` has started or stopped drawing on the terminal that this process shares with the pool.
      stopErasing?.();
      stopErasing = hasDisplay ? eraseBeforeWrites() : undefined;
    } else {
      receive(message);
    }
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
        // Returning false would pause the socket.
        return true;
      },
    },
  } as SocketConstructorOpts);
  const closed = (): void => {
    // The pool can no longer kill the subprocesses of this worker, so tell the preload to do that at exit.
    workerProcess()?.orphaned();
    receive(STOP);
  };
  socket.resume();
  return socket.on('error', closed).on('end', closed);
}

/**
 * Erases the parent's `showProgress` display, which lies below the cursor, before this process prints to the terminal.
 * Returns a function that ends this.
 */
function eraseBeforeWrites(): () => void {
  let isAtLineStart = true;
  return interceptTerminalWrites((bytes, write) => {
    // Erase only at the start of a line, because elsewhere the bytes may continue a character or an escape sequence.
    // The erasure and the text go in one write, so that the parent cannot draw again between them.
    write(isAtLineStart ? Buffer.concat([Buffer.from(ERASE_BELOW), bytes]) : bytes);
    isAtLineStart = endsLine(bytes);
  });
}

/** Writes a message synchronously. Transferable objects are copied. */
export const writeToPool = (message: unknown): void => void writeAll(UP_FD, toBytes(message));

/** See `WorkerChannel.withLeaseFile`. */
export function withLeaseFile(workerInit: WorkerInit): WorkerInit {
  const leaseFile = new WorkerLeaseFile(LEASES_FD, workerInit.concurrency);
  return { ...workerInit, block: leaseFile.block, leaseFile };
}
