import { isThenable } from './is-thenable.js';

/** A worker of Node, of the browser, or of a library that imitates one of them. */
interface WorkerThread {
  postMessage(data: unknown): void;
  terminate(): unknown;
  on?(event: 'error', listener: () => void): unknown;
}

function isWorkerThread(value: unknown): value is WorkerThread {
  if (typeof value !== 'object' || value === null) return false;
  const { postMessage, terminate } = value as Partial<WorkerThread>;
  return typeof postMessage === 'function' && typeof terminate === 'function';
}

/**
 * Terminates a worker that was created by mistake, and returns whether the value was one. For a promise it returns
 * false, and terminates the worker once it is there.
 */
export function terminateStrayWorker(created: unknown): boolean {
  if (isThenable(created)) {
    Promise.resolve(created).then(terminateStrayWorker, () => undefined);
    return false;
  }
  if (!isWorkerThread(created)) return false;
  // Without a listener, an `error` event of a Node worker would be thrown in this thread.
  created.on?.('error', () => undefined);
  new Promise((resolve) => resolve(created.terminate())).catch(() => undefined);
  return true;
}
