import { afterPendingEvents, now } from '#platform';
import type { LeaseId } from '../../../base/contract/task.js';
import type { TransferList } from '../../../base/contract/transfer-list.js';
import { foreignSolver } from '../../../base/interop/foreign-solver.js';
import { queueMicrotask } from '../../../base/interop/real-timers.js';
import { threadsJsCalls } from '../../../base/interop/threads-js-calls.js';
import type { ThreadsJsMessage } from '../../../base/interop/threads-js-messages.js';
import { toMove } from '../../../base/serialization/pack-values.js';
import { unpackDown } from '../../../base/wire/frame-codec.js';
import type { WorkerInit } from '../../../base/wire/handshake.js';
import type { RawThread } from '../../../platform/platform-types.js';
import { SolverRuntime } from '../../../worker/solver-runtime.js';

/** The worker runtime for a thread of threads.js, which has none of its own. */
export interface Bridge {
  /** Takes a message of the thread. */
  hear(message: ThreadsJsMessage): void;
  /** Called when the thread has ended. It sends the last answers, then calls back with the leases that have none. */
  close(then: (running: readonly LeaseId[]) => void): void;
}

interface BridgeEnds {
  /** Brings the frames of the pool. */
  readonly port: object;
  /** Takes a frame for the pool. */
  frame(frame: unknown): void;
  thread(): RawThread;
  /** See `ThreadsJsWorker.end`. */
  end(): void;
}

interface Port {
  onmessage: (event: { readonly data: unknown }) => void;
  unref?(): void;
}

/** Runs the worker runtime on this thread, with solvers that call the functions of a thread of threads.js. */
export function openBridge(init: ThreadsJsMessage, welcome: WorkerInit, ends: BridgeEnds): Bridge {
  const thread = ends.thread();
  const calls = threadsJsCalls(init, { post: (message) => thread.post(message, movable(message)), end: ends.end });
  const terminate = (): void => void thread.terminate();
  const runtime = new SolverRuntime(foreignSolver(calls), welcome, {
    // The results are copies already, so they need no port.
    post: (frame) => queueMicrotask(() => ends.frame(frame)),
    clockOrigin: welcome.clockOrigin,
    now,
    memory: () => undefined,
    later: afterPendingEvents,
    leave: terminate,
    exit: terminate,
  });
  const port = ends.port as Port;
  port.onmessage = ({ data }) => runtime.receive(unpackDown(data));
  // The other end says whether the process stays alive.
  port.unref?.();
  runtime.start();
  return {
    hear: (message) => void calls.hear(message, movable(message.payload)),
    close(then) {
      const finish = runtime.close();
      afterPendingEvents(() => {
        const running = finish();
        queueMicrotask(() => then(running));
      });
    },
  };
}

export type OpenBridge = typeof openBridge;

const MOVABLE =
  /^(ArrayBuffer|MessagePort|OffscreenCanvas|ImageBitmap|VideoFrame|(Readable|Writable|Transform)Stream)$/;

/** A message does not tell what was moved with it. The bridge has the only copy of a value, so it moves on all that it can. */
function movable(value: unknown): TransferList | undefined {
  const found: object[] = [];
  // The set grows during the loop.
  const seen = new Set([value]);
  for (const each of seen) {
    if (typeof each !== 'object' || each === null) continue;
    if (ArrayBuffer.isView(each)) seen.add(each.buffer);
    else if (MOVABLE.test(each.constructor?.name)) found.push(each);
    else {
      const members = each instanceof Map || each instanceof Set ? each.values() : Object.values(each);
      for (const member of members) if (typeof member === 'object') seen.add(member);
    }
  }
  return toMove(found);
}
