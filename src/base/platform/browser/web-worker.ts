// Starts a Web Worker for the pool. Browsers say little about a worker that fails to start, so much of this module
// finds the reason.

import { DEVELOPMENT } from '#development';
import type { LeaseId } from '../../../task.js';
import { clearInterval, clearTimeout, queueMicrotask, setInterval, setTimeout } from '../../../utils/timers.js';
import { decodeError } from '../../protocol/errors.js';
import { noticeOf, POOL_HELLO } from '../../protocol/handshake.js';
import { isExposeMessage } from '../../threads-js/messages.js';
import { isWorkerThread, terminateStrayWorker } from '../thread-start.js';
import type { RawThread, ThreadEvents, ThreadOptions, ThreadSpec } from '../types.js';
import { postMessage, warnOnce } from './messages.js';

interface WebWorkerEvent {
  readonly data: unknown;
  readonly message?: string;
  readonly filename?: string;
  readonly lineno?: number;
  preventDefault(): void;
}

interface WebWorker {
  postMessage(data: unknown, transfer?: readonly unknown[]): void;
  addEventListener(type: string, listener: (event: WebWorkerEvent) => void, options: { signal: AbortSignal }): void;
  terminate(): void;
}

/**
 * How `bundleWorkers` marks the URL of a file that webpack or Rspack emitted: `type` is `undefined` if the file is not
 * an ES module.
 */
interface UrlOfBundle extends URL {
  readonly type?: 'module' | undefined;
}

declare const Worker: new (url: URL, options: object) => WebWorker;

const HELLO_INTERVAL_MS = 20;
/** Matches what engines report for a script that is not bundled, or that is started without `type: 'module'`. */
const MODULE_ERROR = /SyntaxError(?!.*JSON)|\bmodule\b/i;
const LISTENER_HINT = ". This came from the script, or from a message listener that cannot handle the pool's messages";

/**
 * Starts a Web Worker. Browsers have no event for the end of a worker, so the two calls that end one report it:
 * `terminate` here, and `close` inside the worker.
 */
export function startThread(source: ThreadSpec, { name }: ThreadOptions, events: ThreadEvents): RawThread {
  const worker = createWorker(source, name);
  // The application may keep the worker, so all listeners are removed at the end.
  const listeners = new AbortController();
  const { signal } = listeners;
  const on = (type: string, listener: (event: WebWorkerEvent) => void): void =>
    worker.addEventListener(type, listener, { signal });

  // Aborted once the worker has answered or ended. That stops the greeting and the checks of its start.
  const loading = new AbortController();
  sendHello(worker, loading.signal);

  const exit = (running?: readonly LeaseId[]): void => {
    if (signal.aborted) return;
    loading.abort();
    listeners.abort();
    events.exit(undefined, running);
  };
  // The method itself is replaced, because the application may also terminate a worker that its factory has created.
  const terminate = worker.terminate.bind(worker);
  worker.terminate = () => {
    terminate();
    queueMicrotask(() => exit());
  };
  const fail = (message: string): void => {
    events.error(new Error(message));
    worker.terminate();
  };
  if (DEVELOPMENT) warnIfSilent(source, loading.signal);
  if (DEVELOPMENT && source.kind === 'url') {
    void isUnbundledByVite(source.url.href, loading.signal).then((isUnbundled) => {
      if (!isUnbundled || loading.signal.aborted) return;
      fail(
        `vite build would not bundle a worker that is given as a URL. Use rearguard/plugin, or pass ${FACTORY_FORM}`,
      );
    });
  }

  on('message', ({ data }) => {
    const notice = noticeOf(data);
    // The script has loaded if it sends a notice of this library or, as a threads.js worker, announces its functions.
    if (notice || isExposeMessage(data)) loading.abort();
    if (notice?.type === 'died') events.error(decodeError(notice.error), notice.mayHideLoss);
    if (notice?.type === 'died' || notice?.type === 'closed') exit(notice.running);
    else events.message(data);
  });
  on('messageerror', () => events.unreadable(new Error('a message could not be read')));
  on('error', (event) => {
    event.preventDefault();
    // While the worker loads, add advice on the likely causes. An event without a message means a failed download.
    const isLoading = !loading.signal.aborted;
    const isMisconfigured = isLoading && (!event.message || MODULE_ERROR.test(event.message));
    const hint = isLoading && event.message ? LISTENER_HINT : '';
    fail(describeErrorEvent(event) + hint + (isMisconfigured ? `. With a bundler, use ${FACTORY_FORM}` : ''));
  });
  return {
    post: (data, transfer) => postMessage(worker, data, transfer),
    terminate: async () => worker.terminate(),
    keepProcessAlive: () => undefined,
  };
}

/** The form of the `worker` option that bundlers recognize. */
export const FACTORY_FORM = "() => new Worker(new URL('./solve.worker.js', import.meta.url), { type: 'module' })";

/** What the `worker` option accepts, for error messages. A URL is not suggested, because it needs the plugin. */
export const WORKER_FORMS: string = `a factory such as ${FACTORY_FORM}`;

/** A page has no file paths, so this always returns the correct form to suggest. */
export const urlOrAdvice = (_path: string): URL | string => WORKER_FORMS;

const usedWorkers = /* @__PURE__ */ new WeakSet<WebWorker>();

/** Creates the worker from its URL, or calls the application's factory and checks that it returns a new worker. */
function createWorker(source: ThreadSpec, name: string): WebWorker {
  // Spreading the URL copies only the `type` that the bundler plugin may have set on it.
  if (source.kind === 'url') return new Worker(source.url, { type: 'module', ...(source.url as UrlOfBundle), name });
  const worker = source.create() as WebWorker | undefined;
  if (!isWorkerThread(worker)) {
    terminateStrayWorker(worker);
    throw new TypeError('the worker factory must return a Worker');
  }
  if (usedWorkers.has(worker)) throw new TypeError(`the worker factory must create a new Worker: ${FACTORY_FORM}`);
  usedWorkers.add(worker);
  return worker;
}

/**
 * Tells the worker that a pool has started it. The browser holds a message until the script has run, but a script with
 * a top-level `await` may not be listening by then, so the greeting is repeated.
 */
function sendHello(worker: WebWorker, until: AbortSignal): void {
  worker.postMessage(POOL_HELLO);
  const timer = setInterval(() => worker.postMessage(POOL_HELLO), HELLO_INTERVAL_MS);
  until.addEventListener('abort', () => clearInterval(timer));
}

/**
 * Describes an error that the worker could not report itself. There is no message if the script could not be fetched.
 */
function describeErrorEvent({ message, filename, lineno }: WebWorkerEvent): string {
  if (!message) {
    return 'the network failed, or the file is missing, cross-origin, not JavaScript, or blocked by the CSP or COEP';
  }
  return filename ? `${message} (${filename}:${lineno})` : message;
}

const WARN_AFTER_MS = 5_000;

const NO_SOLVER =
  'has not called exposeSolver() yet, so it cannot run tasks. If it is only slow to load, ignore this. Otherwise, ' +
  'import exposeSolver from rearguard/worker in that file, and write export default exposeSolver(yourFunction).';

/** A page cannot tell a worker that will never answer from one that is still downloading, so this only warns. */
function warnIfSilent(source: ThreadSpec, until: AbortSignal): void {
  const file = source.kind === 'url' ? source.url.href : 'of a factory';
  const message = `The worker file ${file} ${NO_SOLVER}`;
  const timer = setTimeout(() => warnOnce('REARGUARD_NO_SOLVER', () => message), WARN_AFTER_MS);
  until.addEventListener('abort', () => clearTimeout(timer));
}

/**
 * Whether Vite's dev server has resolved the imports of a file that it does not know to be a worker. A build would copy
 * that file unchanged. The server makes all imports absolute and appends a source map.
 */
async function isUnbundledByVite(url: string, signal: AbortSignal): Promise<boolean> {
  // Vite adds this to the URL of a file that it has recognized as a worker.
  if (url.includes('worker_file')) return false;
  try {
    const response = await fetch(url, { signal });
    if (!response.ok || !response.headers.get('content-type')?.includes('javascript')) return false;
    const code = await response.text();
    return /^(?:import|export|\})(?:.*\bfrom)?\s*["']\//m.test(code) && code.includes('sourceMappingURL=data:');
  } catch {
    // A script that cannot be read proves nothing.
    return false;
  }
}
