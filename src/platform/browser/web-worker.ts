import type { LeaseId } from '../../base/contract/task.js';
import { clearInterval, queueMicrotask, setInterval } from '../../base/interop/real-timers.js';
import { terminateStrayWorker } from '../../base/interop/terminate-stray-worker.js';
import { isExposeMessage } from '../../base/interop/threads-js-messages.js';
import { decodeError } from '../../base/wire/decode-error.js';
import type { RawThread, ThreadEvents, ThreadOptions, WorkerSource } from '../platform-types.js';
import { postWithTransfer } from '../post-with-transfer.js';
import { noticeOf, POOL_HELLO } from '../thread-notices.js';
import { warnOnce } from './console-warnings.js';

interface WorkerEvent {
  readonly data: unknown;
  readonly message?: string;
  readonly filename?: string;
  readonly lineno?: number;
  preventDefault(): void;
}
interface WebWorker {
  postMessage(data: unknown, transfer?: readonly unknown[]): void;
  addEventListener(type: string, listener: (event: WorkerEvent) => void, options: { signal: AbortSignal }): void;
  terminate(): void;
}
declare const Worker: new (url: URL, options: object) => WebWorker;

/** How `bundleWorkers` marks the URL of a file that webpack or Rspack made: `type` is `undefined` if the file is no ES module. */
interface UrlOfBundle extends URL {
  readonly type?: 'module' | undefined;
}

const HELLO_INTERVAL_MS = 20;

/**
 * Starts a Web Worker. Browsers have no event for the end of a worker, so the two calls that end one report it:
 * `terminate` here, and `close` inside the worker.
 */
export function startThread(source: WorkerSource, options: ThreadOptions, events: ThreadEvents): RawThread {
  const worker = createWorker(source, options);
  // The application may keep the worker, so all listeners are removed at the end.
  const listeners = new AbortController();
  const { signal } = listeners;
  const on = (type: string, listener: (event: WorkerEvent) => void): void =>
    worker.addEventListener(type, listener, { signal });

  // The first message waits until the script has run. A script with a top-level `await` misses it, so it is repeated.
  worker.postMessage(POOL_HELLO);
  const helloTimer = setInterval(() => worker.postMessage(POOL_HELLO), HELLO_INTERVAL_MS);

  const exit = (running?: readonly LeaseId[]): void => {
    if (signal.aborted) return;
    clearInterval(helloTimer);
    listeners.abort();
    events.exit(undefined, running);
  };
  const terminate = worker.terminate.bind(worker);
  worker.terminate = () => {
    terminate();
    queueMicrotask(() => exit());
  };

  on('message', ({ data }) => {
    const notice = noticeOf(data);
    // An ordinary threads.js worker sends no notices.
    if (notice || isExposeMessage(data)) clearInterval(helloTimer);
    if (notice?.type === 'died') events.error(decodeError(notice.error));
    if (notice?.type === 'died' || notice?.type === 'closed') exit(notice.running);
    else events.message(data);
  });
  on('messageerror', () => events.unreadable(new Error('a message could not be read')));
  on('error', (event) => {
    event.preventDefault();
    events.error(new Error(describeErrorEvent(event)));
    worker.terminate();
  });
  return {
    post: (data, transfer) => postWithTransfer(worker, data, transfer, warnOnce),
    terminate: async () => worker.terminate(),
    isSafeToTerminate: true,
    keepProcessAlive: () => undefined,
  };
}

function createWorker(source: WorkerSource, { name }: ThreadOptions): WebWorker {
  if (source.kind === 'url') return new Worker(source.url, { type: 'module', ...(source.url as UrlOfBundle), name });
  const worker = source.create() as WebWorker | undefined;
  if (typeof worker?.postMessage === 'function' && typeof worker.terminate === 'function') return worker;
  terminateStrayWorker(worker);
  throw new TypeError('the worker factory must return a Worker');
}

/** Describes an error that the worker could not report itself. There is no message if the script could not be fetched. */
function describeErrorEvent({ message, filename, lineno }: WorkerEvent): string {
  if (!message)
    return 'the worker file could not be loaded: missing, of another origin, no JavaScript, or forbidden by the CSP';
  return filename ? `${message} (${filename}:${lineno})` : message;
}
