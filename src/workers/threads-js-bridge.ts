// Lets a plain threads.js worker serve a pool where no loader can adapt it: in a page, or with a worker factory.

import { createFrameReader, discard } from '#codec';
import { afterPendingEvents, now, warnOnce } from '#platform';
import type { RawThread } from '../platform/types.js';
import type { DownFrame } from '../protocol/frames.js';
import type { StartFrame, WorkerInit } from '../protocol/handshake.js';
import { postWithTransfer, type TransferPort, toTransfer } from '../serialization/transfer.js';
import { SolverRuntime } from '../solver/runtime.js';
import type { LeaseId, TransferList } from '../task.js';
import { foreignSolver, threadsJsCalls } from '../threads-js/foreign-worker.js';
import type { ThreadsJsMessage } from '../threads-js/messages.js';
import type { ThreadConnection } from '../threads-js/transport.js';
import { queueMicrotask } from '../timers.js';

/** The worker runtime for a thread of threads.js, which has none of its own. */
export interface Bridge extends ThreadConnection {
  /** Called when the thread has ended. It sends the last outcomes, then calls back with the leases that have none. */
  close(then: (running: readonly LeaseId[]) => void): void;
}

/**
 * Runs the worker runtime on this thread, with solvers that call the functions of a thread of threads.js.
 *
 * @param receive - takes the frames for the pool
 * @param end - see `ThreadsJsWorker.end`
 */
export function openBridge(
  thread: RawThread,
  init: ThreadsJsMessage,
  receive: (frame: unknown) => void,
  end: () => void,
): Bridge {
  const calls = threadsJsCalls(init, { post: (message) => thread.post(message, transferables(message)), end, discard });
  const { terminate } = thread;
  const readFrame = createFrameReader();
  let runtime: SolverRuntime | undefined;
  const start = (workerInit: WorkerInit): void => {
    runtime = new SolverRuntime(foreignSolver(calls), workerInit, {
      // The results are copies already.
      post: (frame) => queueMicrotask(() => receive(frame)),
      clockOrigin: workerInit.clockOrigin,
      now,
      memory: () => undefined,
      later: afterPendingEvents,
      leave: terminate,
      exit: terminate,
    });
    runtime.start();
  };
  // Like a real port, it copies or transfers at once, and delivers later.
  const port: TransferPort = {
    postMessage(frame, transfer = []) {
      const copy = structuredClone(frame, { transfer: transfer as never });
      queueMicrotask(() => runtime?.receive(readFrame(copy)));
    },
  };
  return {
    post(message, transfer) {
      const frame = message as StartFrame | DownFrame;
      // threads.js has no ping. An answer from this thread would make a blocked worker look responsive for ever.
      if (frame.type === 'ping') return;
      if (frame.type === 'connect') start(frame.workerInit);
      else postWithTransfer(port, message, transfer, warnOnce);
    },
    handleMessage: (message: ThreadsJsMessage) => void calls.handleMessage(message, transferables(message.payload)),
    close(then) {
      if (!runtime) {
        then([]);
        return;
      }
      const finish = runtime.close();
      afterPendingEvents(() => {
        const running = finish();
        queueMicrotask(() => then(running));
      });
    },
  };
}

export type OpenBridge = typeof openBridge;

const TRANSFERABLE =
  /^(ArrayBuffer|MessagePort|OffscreenCanvas|ImageBitmap|VideoFrame|AudioData|(Readable|Writable|Transform)Stream)$/;

/**
 * Finds the transferable objects in a value. A message does not reveal its transfer list, but the bridge owns the only
 * copy, so it can safely transfer all of them.
 */
function transferables(value: unknown): TransferList | undefined {
  const found: object[] = [];
  // The set grows during the loop.
  const seen = new Set([value]);
  for (const each of seen) {
    if (typeof each !== 'object' || each === null) continue;
    if (ArrayBuffer.isView(each)) seen.add(each.buffer);
    else if (TRANSFERABLE.test(each.constructor?.name)) found.push(each);
    else {
      const members = each instanceof Map || each instanceof Set ? each.values() : Object.values(each);
      for (const member of members) {
        if (typeof member === 'object') seen.add(member);
      }
    }
  }
  return toTransfer(found);
}
