// Node sends a thread's output over a separate port, one write per round trip, so a result would overtake it. The
// output is sent with the results instead, and the main thread writes it.
//
// Node 26 would also lose the queued output of a thread that is terminated.
// See test/upstream/terminated-worker-loses-output.sh.

import { Buffer } from 'node:buffer';
import { Writable } from 'node:stream';
import { isMainThread, type Worker } from 'node:worker_threads';
import { MIB } from '../../../utils/arithmetic.js';
import { setTimeout } from '../../../utils/timers.js';
import type { Envelope, Output } from '../../protocol/handshake.js';
import { fillCell, newSharedCell, OUTPUT_SENT } from './marks.js';
import type { ReadableInternals } from './node-internals.js';
import { isNode } from './runtime.js';

/** A thread waits for the main thread each time it has written this much, so a slow reader cannot fill the memory. */
const WINDOW_BYTES = MIB;

/** In a worker: posts what is written to stdout and stderr, and calls `onSent`, so that no result overtakes it. */
export function forwardOutput(post: (notice: Envelope) => void, onSent: () => void): void {
  // The workers of Bun and Deno write to the file descriptors directly.
  if (!isNode()) return;
  // A process posts its output itself, from its start.
  if (isMainThread) {
    process.on(OUTPUT_SENT, onSent);
    return;
  }
  for (const stream of ['stdout', 'stderr'] as const) {
    let bytes = 0;
    const write: Writable['_write'] = (data, encoding, written) => {
      // In Node 26, a clone of a small Buffer includes the whole pool that it was allocated from, so copy its
      // bytes. See test/upstream/small-buffer-takes-64-kb-in-a-message.sh.
      const chunk =
        typeof data === 'string' && encoding === 'utf8' ? data : new Uint8Array(Buffer.from(data, encoding));
      bytes += chunk.length;
      // When the window is full, this thread blocks on a shared cell until `writeOutput` sets it.
      const resume = bytes >= WINDOW_BYTES ? newSharedCell() : undefined;
      post({ rearguard: { type: 'output', stream, chunk, resume } });
      onSent();
      if (resume) {
        bytes = 0;
        Atomics.wait(resume, 0, 0);
      }
      written();
    };
    Object.assign(process[stream], { _write: write, _writev: undefined });
  }
}

/**
 * Calls back once Node has sent what the worker file printed while it loaded. Until then, Node buffers further writes.
 * The wait is bounded, because a factory's `stdout: true` stream may never be read.
 */
export function afterInitialOutput(then: () => void, msLeft = 250): void {
  if (isMainThread || msLeft === 0 || !(process.stdout.writableLength || process.stderr.writableLength)) then();
  else setTimeout(afterInitialOutput, 1, then, msLeft - 1);
}

/** In the main thread: writes what a worker has printed. */
export function writeOutput(worker: Worker, { stream, chunk, resume }: Output): void {
  const target = process[stream];
  // Node pipes the worker's stream to the target, unless a factory has set `stdout: true`. `push` may buffer, so it is
  // used only where the application reads the stream itself.
  const state = (worker[stream] as ReadableInternals)._readableState;
  if (state.pipes.includes(target)) worker[stream].emit('data', Buffer.from(chunk));
  else if (!state.ended) worker[stream].push(chunk);
  if (!resume) return;
  const resumeWorker = (): void => fillCell(resume, 1);
  // The worker is blocked until the target has room, which the callback of an empty write signals. Unlike `drain`, it
  // also comes if the stream fails. The prototype's method is used because a replaced `write` may drop callbacks.
  if (target.writableNeedDrain) Writable.prototype.write.call(target, '', 'utf8', resumeWorker);
  else resumeWorker();
}
