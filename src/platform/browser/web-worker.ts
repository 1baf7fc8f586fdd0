import { clearInterval, queueMicrotask, setInterval } from '../../base/interop/real-timers.js';
import { terminateStrayWorker } from '../../base/interop/terminate-stray-worker.js';
import { isExposeMessage } from '../../base/interop/threads-js-messages.js';
import { decodeError } from '../../base/protocol/decode-error.js';
import type { LeaseId } from '../../base/types/task.js';
import type { RawThread, ThreadEvents, ThreadOptions, WorkerSource } from '../platform-types.js';
import { noticeOf, POOL_HELLO } from '../thread-notices.js';
import { postMessage } from './post-message.js';
import { diagnoseScript, recordScriptUrl, shouldCheckScripts } from './script-checks.js';
import { FACTORY_FORM } from './worker-forms.js';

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

/**
 * How `bundleWorkers` marks the URL of a file that webpack or Rspack emitted: `type` is `undefined` if the file is not
 * an ES module.
 */
interface UrlOfBundle extends URL {
  readonly type?: 'module' | undefined;
}

const HELLO_INTERVAL_MS = 20;
/** Matches what engines report for a script that is not bundled, or that is started without `type: 'module'`. */
const MODULE_ERROR = /SyntaxError|\bmodule\b/i;

const usedWorkers = /* @__PURE__ */ new WeakSet<WebWorker>();

/**
 * Starts a Web Worker. Browsers have no event for the end of a worker, so the two calls that end one report it:
 * `terminate` here, and `close` inside the worker.
 */
export function startThread(source: WorkerSource, options: ThreadOptions, events: ThreadEvents): RawThread {
  const isChecked = shouldCheckScripts();
  const worker = isChecked ? recordScriptUrl(() => createWorker(source, options)) : createWorker(source, options);
  // The application may keep the worker, so all listeners are removed at the end.
  const listeners = new AbortController();
  const { signal } = listeners;
  const on = (type: string, listener: (event: WorkerEvent) => void): void =>
    worker.addEventListener(type, listener, { signal });

  const loading = new AbortController();
  sendHello(worker, loading.signal);

  const exit = (running?: readonly LeaseId[]): void => {
    if (signal.aborted) return;
    loading.abort();
    listeners.abort();
    events.exit(undefined, running);
  };
  const terminate = worker.terminate.bind(worker);
  worker.terminate = () => {
    terminate();
    queueMicrotask(() => exit());
  };
  const fail = (message: string): void => {
    events.error(new Error(message));
    worker.terminate();
  };
  if (isChecked) {
    void diagnoseScript(worker, source.kind === 'url', loading.signal).then((problem) => {
      if (problem && !loading.signal.aborted) fail(problem);
    });
  }

  on('message', ({ data }) => {
    const notice = noticeOf(data);
    // An ordinary threads.js worker sends no notices.
    if (notice || isExposeMessage(data)) loading.abort();
    if (notice?.type === 'died') events.error(decodeError(notice.error));
    if (notice?.type === 'died' || notice?.type === 'closed') exit(notice.running);
    else events.message(data);
  });
  on('messageerror', () => events.unreadable(new Error('a message could not be read')));
  on('error', (event) => {
    event.preventDefault();
    const isMisconfigured = !loading.signal.aborted && (!event.message || MODULE_ERROR.test(event.message));
    fail(describeErrorEvent(event) + (isMisconfigured ? `. With a bundler, use ${FACTORY_FORM}` : ''));
  });
  return {
    post: (data, transfer) => postMessage(worker, data, transfer),
    terminate: async () => worker.terminate(),
    isSafeToTerminate: true,
    keepProcessAlive: () => undefined,
  };
}

function createWorker(source: WorkerSource, { name }: ThreadOptions): WebWorker {
  if (source.kind === 'url') return new Worker(source.url, { type: 'module', ...(source.url as UrlOfBundle), name });
  const worker = source.create() as WebWorker | undefined;
  if (typeof worker?.postMessage !== 'function' || typeof worker.terminate !== 'function') {
    terminateStrayWorker(worker);
    throw new TypeError('the worker factory must return a Worker');
  }
  if (usedWorkers.has(worker)) throw new TypeError(`the worker factory must create a new Worker: ${FACTORY_FORM}`);
  usedWorkers.add(worker);
  return worker;
}

/** The first message waits until the script has run. A script with a top-level `await` misses it, so it is repeated. */
function sendHello(worker: WebWorker, until: AbortSignal): void {
  worker.postMessage(POOL_HELLO);
  const timer = setInterval(() => worker.postMessage(POOL_HELLO), HELLO_INTERVAL_MS);
  until.addEventListener('abort', () => clearInterval(timer));
}

/** Describes an error that the worker could not report itself. There is no message if the script could not be fetched. */
function describeErrorEvent({ message, filename, lineno }: WorkerEvent): string {
  if (!message) return 'the file is missing, cross-origin, not JavaScript, or blocked by the CSP';
  return filename ? `${message} (${filename}:${lineno})` : message;
}
