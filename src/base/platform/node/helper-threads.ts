// The threads that a worker starts itself, often through a library. Node lists no resource for one, so an idle helper
// would pass for a native call that never returns.

import { setInterval } from 'node:timers';
import type { Worker } from 'node:worker_threads';

/** A helper that does nothing for this long is taken to be waiting for work, in ms. */
const IDLE_MS = 1_000;

const helpers = new Set<Worker>();

function add(thread: Worker): void {
  helpers.add(thread);
  thread.once('exit', () => helpers.delete(thread));
}

/** Notes the threads that start from now on. It may be called again. */
export const watchHelperThreads = (): void => void process.off('worker', add).on('worker', add);

/** Lets a stopped worker end once its helpers are idle, as it does with an open connection. */
export function releaseIdleHelpers(): void {
  for (const thread of helpers) {
    const busyMs = (): number => thread.performance.eventLoopUtilization().active;
    let before = busyMs();
    setInterval(() => {
      const now = busyMs();
      // The time is 0 until the thread has started. While it is idle, it differs only by rounding.
      if (now > 0 && now - before < 0.1) thread.unref();
      before = now;
    }, IDLE_MS).unref();
  }
}
