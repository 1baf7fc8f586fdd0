import { DEVELOPMENT } from '#development';
import type { LeaseId } from '../../base/contract/task.js';
import { clearTimeout, setTimeout, unfaked } from '../../base/interop/real-timers.js';
import { terminateStrayWorker } from '../../base/interop/terminate-stray-worker.js';
import { isExposeMessage } from '../../base/interop/threads-js-messages.js';
import { decodeError } from '../../base/wire/decode-error.js';
import { nextTurn } from '../next-turn.js';
import type { closestName as nearestInNode } from '../node/closest-name.js';
import type { debugging as debuggingInNode } from '../node/inspector/debugging.js';
import type { warnOfLowerLimit as warnOfLowerLimitInNode } from '../node/inspector/heap-limit.js';
import type { lingeringThreads as lingeringThreadsInNode } from '../node/lingering-threads.js';
import type { loadedSerializers as loadedSerializersInNode } from '../node/loader/threads-js-serializers.js';
import type { openLogs as openLogsInNode } from '../node/logs/worker-logs.js';
import type { drainOn as drainOnInNode } from '../node/signals/drain-on-signal.js';
import type { noteOrigin as noteOriginInNode } from '../node/start/surroundings.js';
import type { whyUnsupported as whyUnsupportedInNode } from '../node/unsupported-options.js';
import type { carriers as carriersInNode } from '../node/worker-isolation.js';
import type { OpenChannels, RawThread, Signals, ThreadEvents, ThreadOptions, WorkerSource } from '../platform-types.js';
import { postWithTransfer } from '../post-with-transfer.js';
import { type Notice, noticeOf, POOL_HELLO } from '../thread-notices.js';
import { warnOnce } from './console-warnings.js';

interface ErrorEvent {
  readonly data: unknown;
  readonly message?: string;
  readonly filename?: string;
  readonly lineno?: number;
  preventDefault(): void;
}
interface BrowserWorker {
  postMessage(data: unknown, transfer?: readonly unknown[]): void;
  addEventListener(type: string, listener: (event: ErrorEvent) => void, options: { signal: AbortSignal }): void;
  terminate(): void;
}
declare const navigator: {
  readonly hardwareConcurrency?: number;
  readonly locks?: { request(name: string, options: { signal: AbortSignal }, held: () => void): Promise<void> };
};
declare const Worker: new (url: URL, options: object) => BrowserWorker;

/** Time between two hails. */
const HAIL_MS = 100;

/** The URL protocols that a worker file may have. */
export const workerProtocols: readonly string[] = ['http:', 'https:', 'blob:', 'data:', 'file:'];

/** Default number of workers: the number of processors that the browser reports, or else 4. */
export const defaultSize = (): number => navigator.hardwareConcurrency ?? 4;

/** Whether the bundler has resolved the package with the `development` condition. */
export const isDevelopment = (): boolean => DEVELOPMENT;

/** Does nothing: browsers have no async context. */
export const captureContext = (): (<R>(work: () => R) => R) => (work) => work();

const performance = unfaked('performance', globalThis.performance);

/** Milliseconds since a fixed moment, with fractions. */
export const now = (): number => performance.now();

/** Origin of `now`, in ms of a clock that all threads share. Threads use it to convert each other's times. */
export const clockOrigin = (): number => performance.timeOrigin;

/** Runs `work` after `ms`. Returns a function that cancels it. */
export const background = (work: () => void, ms: number): (() => void) => {
  const timer = setTimeout(work, ms);
  return () => clearTimeout(timer);
};

/** Calls back once all messages and events that have arrived are handled. */
export const afterPendingEvents = (then: () => void): void => void nextTurn(() => nextTurn(then));

/** Calls back at once: browsers do not load worker files in a thread pool of the process. */
export const afterThreadPoolWork = (then: () => void): void => then();

/** A page generates no code: its Content-Security-Policy may forbid that, and report the attempt. */
export const compileRecord = undefined;

export { warn, warnOnce } from './console-warnings.js';
export { loadThreads } from './load-threads.js';
export { noticeWorkers } from './notice-workers.js';

/** How `bundleWorkers` marks the URL of a file that webpack or Rspack made: `type` is `undefined` if the file is no ES module. */
interface UrlOfBundle extends URL {
  readonly type?: 'module' | undefined;
}

export function startThread(source: WorkerSource, options: ThreadOptions, events: ThreadEvents): RawThread {
  const worker =
    source.kind === 'factory'
      ? checkedWorker(source.create())
      : new Worker(source.url, { type: 'module', ...(source.url as UrlOfBundle), name: options.name });
  const lockRequest = new AbortController();
  // The worker may belong to the user, so all listeners are removed at the end.
  const listeners = new AbortController();
  const { signal } = listeners;
  let isEnding = false;
  let isOver = false;
  let messages = 0;
  // The hail is repeated, because a worker with a top-level await misses messages until it listens.
  let hailTimer: ReturnType<typeof setTimeout> | undefined;
  const hail = (): void => {
    worker.postMessage(POOL_HELLO);
    hailTimer = setTimeout(hail, HAIL_MS);
  };
  hail();
  const over = (running?: readonly LeaseId[]): void => {
    if (isOver) return;
    isOver = true;
    clearTimeout(hailTimer);
    lockRequest.abort();
    listeners.abort();
    events.exit(undefined, running);
  };
  // Whatever a worker has sent is in this thread when its lock is released, but Firefox delivers only one message in each turn.
  const overWhenQuiet = (): void => {
    const before = messages;
    afterPendingEvents(() => (messages === before ? over() : overWhenQuiet()));
  };
  const gone = (): void => {
    if (!isEnding) overWhenQuiet();
    isEnding = true;
  };
  const terminate = async (): Promise<void> => {
    worker.terminate();
    gone();
  };
  const fail = (error: unknown): void => {
    if (isEnding) return;
    events.error(error);
    void terminate();
  };
  const handleNotice = (notice: Notice): void => {
    if (notice.type === 'alive') {
      if (!isEnding) navigator.locks?.request(notice.lock, { signal: lockRequest.signal }, gone).catch(() => undefined);
      return;
    }
    if (notice.type !== 'died' && notice.type !== 'closed') return;
    // The worker has sent this after everything else.
    if (notice.type === 'died') events.error(decodeError(notice.error));
    over(notice.running);
  };
  worker.addEventListener(
    'message',
    ({ data }) => {
      messages++;
      const notice = noticeOf(data);
      // Any notice answers the hail. A worker of threads.js sends none.
      if (notice || isExposeMessage(data)) clearTimeout(hailTimer);
      if (notice && notice.type !== 'exposed') handleNotice(notice);
      else events.message(data);
    },
    { signal },
  );
  worker.addEventListener('messageerror', () => events.unreadable(new Error('a message could not be read')), {
    signal,
  });
  worker.addEventListener(
    'error',
    (event) => {
      event.preventDefault();
      fail(new Error(describeErrorEvent(event)));
    },
    { signal },
  );
  return {
    post: (data, transfer) => postWithTransfer(worker, data, transfer, warnOnce),
    terminate,
    keepProcessAlive: () => undefined,
  };
}

/** Changes nothing: browsers deliver each message in a task of its own. */
export const paceMessages = (events: ThreadEvents): ThreadEvents => events;

/** Does nothing: in browsers, large buffers are cloned with their frame. */
export const copyLargeBuffers = (_frame: unknown): undefined => undefined;

function checkedWorker(worker: unknown): BrowserWorker {
  if (typeof (worker as BrowserWorker | undefined)?.postMessage === 'function') return worker as BrowserWorker;
  terminateStrayWorker(worker);
  throw new TypeError('the worker factory must return a Worker');
}

/** Describes an error event of a thread that could not report the error itself. Browsers give no message if the file is missing or not a script. */
function describeErrorEvent({ message, filename, lineno }: ErrorEvent): string {
  if (!message)
    return 'the worker file could not be loaded: missing, of another origin, no JavaScript, or forbidden by the CSP';
  return filename ? `${message} (${filename}:${lineno})` : message;
}

/** Browsers run no native calls in workers, so a worker can always be ended by force. */
export const lingeringThreads: typeof lingeringThreadsInNode | undefined = undefined;

/** What workers print appears in the console of the browser. */
export const openLogs: typeof openLogsInNode | undefined = undefined;

/** A page cannot look up its modules. */
export const loadedSerializers: typeof loadedSerializersInNode | undefined = undefined;

/** A page cannot tell whether a debugger is open. */
export const debugging: typeof debuggingInNode | undefined = undefined;

/** Browsers have no processes. */
export const carriers: typeof carriersInNode | undefined = undefined;

/** Workers of a page inherit nothing. */
export const noteOrigin: typeof noteOriginInNode | undefined = undefined;

/** Browsers have no diagnostics channels. */
export const channels: OpenChannels | undefined = undefined;

/** Browsers have no signals. */
export const signals: Signals | undefined = undefined;

/** Does nothing: browsers have no signals on which to drain a pool. */
export const drainOn: typeof drainOnInNode = () => () => undefined;

/** Does nothing: browsers have no process that an uncaught error could end. */
export const expectUncaught =
  (_error: object): (() => void) =>
  () =>
    undefined;

/** Suggests no names, so that pages do not load code that only helps with typing errors. */
export const closestName: typeof nearestInNode = () => undefined;

/** Refuses no option: those that browsers do not have are ignored, so that one program can run everywhere. */
export const whyUnsupported: typeof whyUnsupportedInNode = () => undefined;

/** Does nothing: browsers do not limit the memory of a worker. */
export const warnOfLowerLimit: typeof warnOfLowerLimitInNode = () => undefined;

/** Says nothing: development servers give a changed worker file another URL. */
export const fileVersion = (_url: URL): number | undefined => undefined;
