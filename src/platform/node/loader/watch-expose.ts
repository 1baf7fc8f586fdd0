import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { type ThreadsJsCalls, threadsJsCalls } from '../../../base/interop/threads-js-calls.js';
import { isExposeMessage, type ThreadsJsMessage } from '../../../base/interop/threads-js-messages.js';
import type { TransferList } from '../../../base/types/transfer-list.js';
import type { Watcher } from './detect-solver.js';
import { resolveInstalled } from './resolve-installed.js';

type Listener = (message: unknown) => void;

/** What threads.js uses of `parentPort`. */
export interface ParentPort {
  postMessage(message: unknown, transfer?: TransferList): void;
  on(event: string, listener: Listener): unknown;
  off(event: string, listener: Listener): unknown;
}

/**
 * Watches for a call of `expose` of threads.js, and then takes the place of its main thread. Its messages never leave the
 * worker, so nothing is copied twice. All other messages pass.
 *
 * @param end - see `ThreadsJsWorker.end`
 */
export const watchExpose =
  (port: ParentPort, end: () => void): Watcher =>
  (found) => {
    const pass = port.postMessage.bind(port);
    const on = port.on.bind(port);
    let calls: ThreadsJsCalls | undefined;
    // `expose` adds a listener right before it posts `init`, and one right after. Only in Node would `emit` reach them.
    const listeners: Listener[] = [];
    port.on = (event, listener) => {
      if (event === 'message' && listeners.length < 2) listeners[calls ? 1 : 0] = listener;
      return on(event, listener);
    };
    const post = (message: object): void => {
      for (const listener of listeners) listener(message);
    };
    port.postMessage = (data, transfer) => {
      const message = (data ?? {}) as ThreadsJsMessage;
      if (!calls && isExposeMessage(message)) {
        // The calls that arrive at the port are meant for the pool's instance of threads.js.
        for (const listener of listeners) port.off('message', listener);
        calls = threadsJsCalls(message, { post, end });
        found(calls);
      } else if (!calls?.handleMessage(message, transfer)) pass(data, transfer);
    };
  };

/** Whether a module in this worker has imported `expose` of threads.js. */
export const isThreadsJsImported = (): boolean =>
  Object.keys(createRequire(import.meta.url).cache).some((path) => THREADS_WORKER.test(path));

const THREADS_WORKER = /[\\/]threads[\\/]dist[\\/]worker[\\/]index\.js$/;

/** Returns a port for a worker process, which has none. Only the copy of threads.js that `file` imports gets to see it. */
export function portInProcess(file: URL): ParentPort {
  const parentPort = { postMessage: () => undefined, on: () => undefined, off: () => undefined };
  try {
    const require = createRequire(file);
    const dist = dirname(resolveInstalled('threads', file));
    require(join(dist, 'worker_threads.js')).default = () => ({ isMainThread: false, parentPort });
    require(join(dist, 'master/implementation.node.js')).isWorkerRuntime = () => true;
  } catch {
    // threads.js is not installed. If the file bundles a copy, `expose` throws, and the pool reports the reason.
  }
  return parentPort;
}
