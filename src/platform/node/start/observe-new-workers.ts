import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { WorkerNotices } from '../../platform-types.js';

/** Tells of the workers that a function makes, from within their constructor. So none of their events is missed. It also sees those made after an `await`. */
export function noticeWorkers(noticed: (worker: object) => void): WorkerNotices {
  const inside = new AsyncLocalStorage<true>();
  const created = (message: unknown): void => {
    if (inside.getStore()) noticed((message as { worker: object }).worker);
  };
  subscribe('worker_threads', created);
  return {
    during: (work) => inside.run(true, work),
    stop() {
      unsubscribe('worker_threads', created);
      // As long as it is enabled, each promise of the process costs more.
      inside.disable();
    },
  };
}
