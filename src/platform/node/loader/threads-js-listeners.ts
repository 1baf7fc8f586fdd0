import { dropThreadsJsListeners, isThreadsJsEvent } from '../../../base/interop/threads-js-listeners.js';

/**
 * Removes the listeners of threads.js from this worker, also those of a later import. They would keep it alive after an
 * uncaught error, and end a worker process on a signal. Minified ones stay: the pool then learns of an error 250 ms
 * later.
 */
export function removeThreadsJsListeners(): void {
  dropThreadsJsListeners();
  process.on('newListener' as never, (event: string) => {
    if (isThreadsJsEvent(event)) queueMicrotask(dropThreadsJsListeners);
  });
}
