import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { NewWorkerObserver } from '../../platform-types.js';

/**
 * Reports the workers that a function creates, including after an `await`. They are reported from their constructor, so
 * no event is missed.
 */
export function observeNewWorkers(onWorker: (worker: object) => void): NewWorkerObserver {
  const inside = new AsyncLocalStorage<true>();
  const created = (message: unknown): void => {
    if (inside.getStore()) onWorker((message as { worker: object }).worker);
  };
  subscribe('worker_threads', created);
  return {
    during: (work) => inside.run(true, work),
    stop() {
      unsubscribe('worker_threads', created);
      // An enabled AsyncLocalStorage slows down every promise in the process.
      inside.disable();
    },
  };
}
