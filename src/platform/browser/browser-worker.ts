import { encodeError } from '../../base/wire/encode-error.js';
import { type Control, UNREADABLE_FRAME } from '../../base/wire/handshake.js';
import type { MemoryUse } from '../../base/wire/worker-frames.js';
import type { captureOutput as captureOutputInNode } from '../node/logs/capture-output.js';
import type { StopWork, WorkerWire } from '../platform-types.js';
import { postWithTransfer } from '../post-with-transfer.js';
import { type Envelope, isPoolHello, type Notice } from '../thread-notices.js';
import { exposeControl } from '../threads-js/expose-control.js';
import { warnOnce } from './console-warnings.js';

interface BrowserPort {
  onmessage: ((event: { data: unknown }) => void) | null;
  onmessageerror: (() => void) | null;
  postMessage(data: unknown, transfer?: readonly unknown[]): void;
  close(): void;
}
interface FailureEvent {
  readonly error?: unknown;
  readonly reason?: unknown;
  readonly message?: string;
  readonly data?: unknown;
  preventDefault(): void;
}

declare const self: {
  close(): void;
  postMessage(data: Envelope): void;
  readonly location: { readonly href: string };
  addEventListener(type: string, listener: (event: FailureEvent) => void): void;
  removeEventListener(type: string, listener: (event: FailureEvent) => void): void;
};
declare const navigator: {
  readonly locks?: { request(name: string, held: () => Promise<never>): Promise<never> };
};
declare const DedicatedWorkerGlobalScope: unknown;

/** Whether this thread is a dedicated worker, so a pool may have started it. The pool says so later. */
export const mayBePoolThread = (): boolean => typeof DedicatedWorkerGlobalScope !== 'undefined';

/** Runs `work` once a pool says that it has started this worker. In other workers, `work` never runs. */
export function whenStartedByPool(work: () => void, _isOwn: boolean): void {
  const onMessage = ({ data }: FailureEvent): void => {
    if (!isPoolHello(data)) return;
    self.removeEventListener('message', onMessage);
    work();
  };
  self.addEventListener('message', onMessage);
}

/** Whether `file` is the file that the thread was started with. In some browsers, `file` is the text of a whole stack. */
export const isEntry = (file: string): boolean => file.includes(self.location.href);

/** Origin of `performance.now()`, in ms of a clock that all threads share. */
export const clockOrigin = (): number => performance.timeOrigin;

/** Browsers do not report the heap of a single worker. */
export const memory = (): MemoryUse | undefined => undefined;
export const heapLimitMb = (): number | undefined => undefined;

/** What this worker prints appears in the console of the browser. */
export const captureOutput: typeof captureOutputInNode | undefined = undefined;

const queued: (() => void)[] = [];
let wakePort: BrowserPort | undefined;

/** Runs `work` after the messages that have arrived. It sends a message to itself, because browsers delay timers. */
export const later = (work: () => void): void => {
  queued.push(work);
  wakePort ??= openWakePort();
  wakePort.postMessage(undefined);
};

/** Runs `work` when no microtask is left. */
export const afterMicrotasks = (work: () => void): void => later(work);

function openWakePort(): BrowserPort {
  const { port1, port2 } = new MessageChannel() as unknown as { port1: BrowserPort; port2: BrowserPort };
  port1.onmessage = () => queued.shift()?.();
  return port2;
}

const notify = (rearguard: Notice): void => self.postMessage({ rearguard });
/** The port of the frames, once this thread has it. The last notice uses it too, because only the same port keeps the order. */
let framePort: Pick<BrowserPort, 'postMessage'> | undefined;
let stopWork: StopWork | undefined;
/** The native function, which sends no notice. */
let close = (): void => self.close();

/** Closes this thread and says so, because browsers do not report it. Answers that are ready are sent before. */
function end(notice: Notice & { type: 'closed' | 'died' }, finish = stopWork?.()): void {
  const rearguard = { ...notice, running: finish?.() };
  (framePort ?? self).postMessage({ rearguard });
  close();
}
/** A browser would let this thread go on, in a state that nobody expects. */
const die = (error: unknown): void => end({ type: 'died', error: encodeError(error) });

export function expose(control: Control): void {
  close = self.close.bind(self);
  // Solvers can call `close` or `self.close`. What they return after that still counts, so the thread closes in a later turn.
  self.close = () => {
    const finish = stopWork?.();
    later(() => end({ type: 'closed' }, finish));
  };
  self.addEventListener('error', (event) => {
    event.preventDefault();
    die(event.error ?? new Error(event.message));
  });
  self.addEventListener('unhandledrejection', (event) => {
    event.preventDefault();
    die(event.reason);
  });
  // The thread gets work only once its end can be noticed.
  holdLock(() =>
    exposeControl(control, {
      post: (data) => self.postMessage(data),
      listen: (receive) => self.addEventListener('message', ({ data }) => receive(data)),
    }),
  );
}

/** Holds a lock for the life of the thread. The browser releases it however the thread ends, and the main thread, which waits for it, then notices the end. */
function holdLock(then: () => void): void {
  const lock = `rearguard ${performance.timeOrigin} ${Math.random()}`;
  const hold = (): Promise<never> => {
    notify({ type: 'alive', lock });
    then();
    return new Promise(() => undefined);
  };
  // If locks are not available, only `close` reports the end.
  if (navigator.locks) navigator.locks.request(lock, hold).catch(then);
  else then();
}

export function listen<Down, Up>(port: unknown, receive: (frame: Down) => void): WorkerWire<Up> {
  const own = port as BrowserPort;
  framePort = own;
  own.onmessage = (event) => receive(event.data as Down);
  // An unreadable frame can never be answered, so the worker fails instead of leaving its task waiting.
  own.onmessageerror = () => die(Object.assign(new Error('a message cannot be read'), { code: UNREADABLE_FRAME }));
  return {
    post: (frame, transfer) => postWithTransfer(own, frame, transfer, warnOnce),
    close: () => own.close(),
    beforeClose: (stop) => {
      stopWork = stop;
    },
  };
}

/** Closes the thread after the last frame. */
export function leave(_wire: Pick<WorkerWire<never>, 'close'>): void {
  end({ type: 'closed' });
}

/** Ends the thread after the current synchronous code. */
export function exit(_wire: Pick<WorkerWire<never>, 'close'>): void {
  end({ type: 'closed' });
}

export const now = (): number => performance.now();

/** A page generates no code: its Content-Security-Policy may forbid that, and report the attempt. */
export const compileRecord = undefined;
