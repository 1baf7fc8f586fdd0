import { clearInterval, queueMicrotask, setInterval } from '../../base/interop/real-timers.js';
import { MAX_DELAY_MS } from '../../platform/option-rules.js';
import type { Loss } from '../../pool/extension.js';
import { type Failure, failureOf, lossOf } from '../../pool/internals.js';

type Listener = (event: never) => void;

/** A `Worker` of threads.js. In Node it is also an event emitter. */
export interface RawWorker {
  addEventListener(type: string, listener: Listener, options?: unknown): void;
  removeEventListener(type: string, listener: Listener, options?: unknown): void;
  postMessage(data: unknown, transfer?: unknown): void;
  terminate(): unknown;
  on?(type: string, listener: Listener): void;
}

/** A message of threads.js. Workers may send anything else too. */
interface Message {
  readonly type?: string;
  readonly uid?: number;
  readonly resultType?: string;
  readonly complete?: boolean;
  readonly error?: unknown;
  readonly exposed?: unknown;
}

/** A call to the worker. It is tracked until the caller has received the last response. */
interface Call {
  /** Whether the caller has added its listener. */
  hasListener: boolean;
  isOver: boolean;
  isObservable: boolean;
  /** Responses that arrived before the caller added its listener. */
  readonly missed: Message[];
}

/** The pseudo call id under which `spawn` waits for the `init` message. Real ids start at 1. */
export const INIT = 0;

/** The reason of the loss if the user has ended the worker. */
export const TERMINATED = 'was terminated';

const newCall = (): Call => ({ hasListener: false, isOver: false, isObservable: false, missed: [] });

const watched = new WeakMap<RawWorker, WatchedWorker>();

/** Returns the watcher of a worker, creating it on first use. */
export function watch(worker: RawWorker): WatchedWorker {
  const watcher = watched.get(worker) ?? new WatchedWorker(worker);
  watched.set(worker, watcher);
  return watcher;
}

/**
 * Intercepts the messages between threads.js and a worker, so that pending calls can be rejected when the worker exits.
 *
 * threads.js sends a call at once, but listens for the answer only when the call is awaited. In Node, the answer waits
 * in the port as long as nobody listens. This class always listens, so it keeps such answers itself.
 */
export class WatchedWorker {
  loss: Loss | undefined;
  /** Id of the latest call. */
  lastCall: number = INIT;
  /** Listeners for the loss of the worker. They must call `end`. */
  readonly onLoss: Set<(loss: Loss) => void> = new Set();
  private ending: { readonly error: Error; readonly gone: Promise<unknown> } | undefined;
  private keepAlive: ReturnType<typeof setInterval> | undefined;
  private readonly calls = new Map<number | undefined, Call>([[INIT, newCall()]]);
  private readonly listeners = new Set<Listener>();
  private readonly terminate: () => unknown;

  constructor(worker: RawWorker) {
    const add = worker.addEventListener.bind(worker);
    const remove = worker.removeEventListener.bind(worker);
    const post = worker.postMessage.bind(worker);
    this.terminate = worker.terminate.bind(worker);
    const unreadable = (cause: unknown): void => this.lose({ what: 'sent a message that cannot be read', cause });
    if (worker.on) {
      let failure: Failure | undefined;
      worker.on('message', (data) => this.receive(data));
      worker.on('messageerror', unreadable);
      // Results may still follow the error, but not the exit.
      worker.on('error', (error) => (failure ??= failureOf(error)));
      worker.on('exit', (code) => this.lose(failure, code));
    } else {
      add('message', ({ data }: { data: Message }) => this.receive(data));
      add('messageerror', unreadable);
      add('error', (event: { message?: string; preventDefault?(): void }) => {
        event.preventDefault?.();
        this.lose(failureOf(new Error(event.message ?? 'the worker file could not be loaded')));
      });
    }
    // threads.js never passes options, so such a listener belongs to the application.
    worker.addEventListener = (type, listener, options) =>
      type === 'message' && options === undefined ? this.listen(listener) : add(type, listener, options);
    worker.removeEventListener = (type, listener, options) => {
      if (type !== 'message' || !this.listeners.delete(listener)) return remove(type, listener, options);
      this.holdProcess();
    };
    worker.postMessage = (data, transfer) => {
      if (!this.ending) post(data, transfer);
      this.sent(data as Message);
    };
    worker.terminate = () => {
      this.lose({ what: TERMINATED, cause: undefined });
      return this.ending?.gone ?? this.terminate();
    };
  }

  /**
   * Ends the worker. Later calls fail with `error`.
   *
   * @param fails - which of the pending calls fail with it too. The others never settle, as they do in threads.js.
   * @returns a promise that resolves when the worker is gone.
   */
  end(error: Error, fails: 'all' | 'promises' | 'none'): Promise<unknown> {
    if (this.ending) return this.ending.gone;
    this.ending = { error, gone: Promise.resolve(this.terminate()) };
    this.holdProcess();
    for (const [uid = INIT, { isOver, isObservable }] of [...this.calls]) {
      if (isOver) continue;
      // `spawn` rejects when it gets an unknown type. Any other failure would leave its timer running for 10 s.
      if (uid === INIT) this.deliver({ type: 'init', exposed: { type: `none, because ${error.message}` } });
      else if (fails === 'all' || (fails === 'promises' && !isObservable)) this.deliver({ type: 'error', uid, error });
    }
    return this.ending.gone;
  }

  /** Discards the unclaimed responses of all calls up to this id. */
  forget(upTo: number): void {
    for (const [uid = INIT, call] of this.calls) {
      if (uid > upTo) return;
      if (call.isOver || uid === INIT) this.calls.delete(uid);
      // The first answer says whether a promise or an Observable follows.
      else call.missed.splice(1);
    }
  }

  private lose(failure: Failure | undefined, exitCode?: number): void {
    if (this.loss || this.ending) return;
    this.loss = lossOf({ failure, exitCode, atStart: false });
    for (const listener of this.onLoss) listener(this.loss);
  }

  private sent(data: Message | undefined): void {
    if (typeof data?.uid !== 'number') return;
    const { type, uid } = data;
    if (type === 'cancel') this.calls.delete(uid);
    if (type !== 'run') return;
    this.lastCall = uid;
    this.calls.set(uid, newCall());
    if (this.ending) this.deliver({ type: 'error', uid, error: this.ending.error });
  }

  private receive(data: Message | undefined): void {
    if (this.ending) return;
    // threads.js catches such an error in the worker, which then lives on in an unknown state.
    if (data?.type !== 'uncaughtError') return this.deliver(data);
    if (this.calls.get(INIT)?.isOver !== false) this.deliver(data);
    this.lose(failureOf(revived(data.error)));
  }

  private deliver(data: Message | undefined): void {
    const uid = data?.type === 'init' ? INIT : data?.uid;
    const call = this.calls.get(uid);
    for (const listener of [...this.listeners]) this.deliverTo(listener, data, call);
    if (!data || !call) return;
    call.isObservable ||= data.resultType === 'observable';
    call.isOver ||= uid === INIT || data.type === 'error' || data.complete === true;
    if (!call.hasListener) call.missed.push(data);
    else if (call.isOver) this.calls.delete(uid);
  }

  /** Offers a response to a listener. A threads.js listener reads `type` only for its own call, which identifies it. */
  private deliverTo(listener: Listener, data: Message | undefined, call: Call | undefined): void {
    if (!this.listeners.has(listener)) return;
    if (!call || call.hasListener) return listener({ data } as never);
    const marked = {
      ...data,
      get type() {
        call.hasListener = true;
        return data?.type;
      },
    };
    listener({ data: marked } as never);
  }

  private listen(listener: Listener): void {
    this.listeners.add(listener);
    this.holdProcess();
    queueMicrotask(() => {
      for (const [uid, call] of this.calls) {
        if (call.hasListener || call.missed.length === 0) continue;
        this.deliverTo(listener, call.missed[0], call);
        if (!call.hasListener) continue;
        for (const data of call.missed.splice(0).slice(1)) this.deliverTo(listener, data, call);
        if (call.isOver) this.calls.delete(uid);
      }
    });
  }

  /** In Node, a listener keeps the process alive even after `worker.unref()`. These listeners must do so too. */
  private holdProcess(): void {
    if (this.listeners.size > 0 && !this.ending) this.keepAlive ??= setInterval(() => undefined, MAX_DELAY_MS);
    else {
      clearInterval(this.keepAlive);
      this.keepAlive = undefined;
    }
  }
}

/** Restores an error that threads.js has serialized. */
function revived(sent: unknown): unknown {
  const { __error_marker: marker, name, message, stack } = (sent ?? {}) as Record<string, string | undefined>;
  return marker ? Object.assign(new Error(message), { name, stack }) : sent;
}
