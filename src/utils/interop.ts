// Reads values that come from user code, another library or another realm: promises, iterators, Observables, abort
// signals and objects of options.

import type { Observable } from 'rxjs';
import { describeType } from './describe.js';

/** Whether an object has a function under this name. Throws if reading it throws. */
export function hasMethod(value: object, method: string | symbol): boolean {
  return typeof Reflect.get(value, method) === 'function';
}

/** Whether a value can be awaited. Throws if reading its `then` throws. */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return (
    value !== null &&
    (typeof value === 'object' || typeof value === 'function') &&
    typeof (value as { then?: unknown }).then === 'function'
  );
}

/**
 * Checks what `next()` of an iterator returned, as `for … of` does.
 *
 * @throws TypeError: it is not an object, so the iterator would never report that it is done
 */
export function stepOf<T>(returned: IteratorResult<T>): IteratorResult<T> {
  if ((typeof returned === 'object' && returned !== null) || typeof returned === 'function') return returned;
  throw new TypeError(
    `next() of an iterator must return an object { done, value }: it returned ${describeType(returned)}`,
  );
}

/** The step with which an iterator ends. */
export const lastStep = (): IteratorReturnResult<undefined> => ({ done: true, value: undefined });

/** Awaits the next step, and reads it. It rejects if the iterator or a getter of the step throws. */
export async function readStep<T>(iterator: Iterator<T> | AsyncIterator<T>): Promise<IteratorResult<T>> {
  const step = stepOf(await iterator.next());
  return step.done ? lastStep() : { done: false, value: step.value };
}

/**
 * Checks what `[Symbol.iterator]()` or `[Symbol.asyncIterator]()` returned.
 *
 * @throws TypeError: it has no `next` method
 */
export function iteratorFrom<I extends { next(): unknown }>(returned: I): I {
  if (typeof (returned as Partial<I> | null | undefined)?.next === 'function') return returned;
  throw new TypeError(`an iterable must return an iterator, with a next method: it returned ${describeType(returned)}`);
}

/** Whether `asyncIteratorOf` can read an object. */
export const isAsyncIterable = (source: Partial<AsyncIterable<unknown> & { getReader: unknown }>): boolean =>
  typeof (source[Symbol.asyncIterator] ?? source.getReader) === 'function';

/**
 * Generators are recognized by their methods, because one that was compiled for ES2017 has no `Symbol.toStringTag`.
 * Other async iterables, such as a Node stream or a cursor, have no `throw`.
 */
export const isAsyncGenerator = (value: object): value is AsyncGenerator<unknown> =>
  isAsyncIterable(value) && 'next' in value && 'throw' in value;

/**
 * Opens an async iterable or a `ReadableStream`. A stream has no iterator in WebKit, and elsewhere its iterator cannot
 * cancel it during a pending read, so it is read with a reader.
 */
export function asyncIteratorOf(source: object): AsyncIterator<unknown> {
  if (!('getReader' in source)) return iteratorFrom((source as AsyncIterable<unknown>)[Symbol.asyncIterator]());
  const reader = (source as ReadableStream).getReader();
  return {
    next: () => reader.read() as Promise<IteratorResult<unknown>>,
    return: async () => ({ done: true, value: await reader.cancel() }),
  };
}

/** An iterator whose `return()` ends a pending `next()`. */
export interface InterruptibleIterator<T> extends AsyncIterator<T> {
  readonly returnEndsReads: true;
}

/** Whether `return()` is known to end a pending `next()`. Node marks the iterators of `events.on` and `readline`. */
export const endsReads = (iterator: object): boolean =>
  Reflect.get(iterator, 'returnEndsReads') === true || Symbol.for('nodejs.watermarkData') in iterator;

/** Ends a subscription, in the forms that libraries use: an object or a function. */
export type Teardown = { unsubscribe(): void; readonly closed?: boolean } | (() => void);

/** Receives what an Observable emits, such as an RxJS subscriber. */
export interface ObservableReceiver {
  /** Whether the receiver has unsubscribed, so that the Observable should stop. */
  readonly closed: boolean;
  next(value: unknown): void;
  error(error: unknown): void;
  complete(): void;
  add(teardown: Teardown): void;
  remove(teardown: Teardown): void;
  unsubscribe(): void;
}

interface ObservableCandidate {
  readonly [name: string | symbol]: unknown;
}

/**
 * Like `isObservable` of RxJS, which workers do not load. A callback may return a proxy that has a function for every
 * name, so `lift` is looked up on the prototype. A value that throws when it is examined is no Observable.
 */
export function isRxObservable(value: unknown): value is Observable<unknown> {
  if (typeof value !== 'object' || value === null) return false;
  try {
    const inheritsLift = typeof Object.getPrototypeOf(value)?.lift === 'function';
    return inheritsLift && typeof (value as ObservableCandidate).subscribe === 'function';
  } catch {
    return false;
  }
}

/** Whether a value is an Observable of any library. Nothing is called on it. */
export function isObservableLike(value: object): boolean {
  const candidate = value as ObservableCandidate;
  if (interopOf(candidate)) return true;
  if (typeof candidate.subscribe !== 'function') return false;
  // Either RxJS, in any version or copy, or the browser's Observable, which has no Symbol.observable.
  return typeof candidate.lift === 'function' || isNativeObservable(candidate);
}

/**
 * Subscribes to an Observable of any library.
 *
 * The observer consists of plain functions, because some libraries call them without `this` and some derive their own
 * observers from it. RxJS 7 and later treat it as a subscriber, so an Observable that emits endlessly before
 * `subscribe` returns can be stopped. Other libraries are stopped through their own mechanisms.
 *
 * @returns what ends the subscription; undefined if there is nothing to end
 */
export function subscribeTo(value: object, receiver: ObservableReceiver): Teardown | undefined {
  const candidate = value as ObservableCandidate;
  const subscribable = (interopOf(candidate)?.call(candidate) ?? candidate) as ObservableCandidate;
  if (typeof subscribable.subscribe !== 'function') {
    throw new TypeError('its Symbol.observable method returned something without a subscribe method');
  }
  const observer = observerOf(receiver);
  let aborter: AbortController | undefined;
  if (isNativeObservable(subscribable)) {
    aborter = new AbortController();
    receiver.add(() => aborter?.abort());
  }
  const returned: unknown = subscribable.subscribe(observer, aborter && { signal: aborter.signal });
  return returned === observer ? undefined : asTeardown(returned);
}

/** Called with the reason when a signal is aborted. */
type AbortListener = (reason: unknown) => void;

/**
 * Calls `listener` once when a signal is aborted, but never for a signal that is aborted already. All listeners of a
 * signal share one event listener, which is removed with the last of them.
 *
 * @returns removes the listener; may be called more than once, and after the abort
 */
export function onAbort(signal: AbortSignal, listener: AbortListener): () => void {
  return (listenerGroups.get(signal) ?? new ListenerGroup(signal)).add(listener);
}

/** Returns the reason of a signal that is aborted already, as an error; otherwise undefined. */
export function abortedBy(signal: AbortSignal | undefined): { readonly error: unknown } | undefined {
  return signal?.aborted ? { error: signal.reason } : undefined;
}

/** Whether this is what the functions of the platform throw when their signal is aborted. */
export const isAbortError = (thrown: unknown): boolean => Object(thrown).name === 'AbortError';

/** Whether an object inherits this property from `Object.prototype`, which indicates prototype pollution. */
function isPolluted(options: object, name: PropertyKey): boolean {
  if (!(name in Object.prototype)) return false;
  let owner: object | null = options;
  while (owner && !Object.hasOwn(owner, name)) owner = Object.getPrototypeOf(owner);
  return owner === Object.prototype;
}

/** Reads an option, which may be inherited, but not from `Object.prototype`. That keeps `execArgv` and `env` safe. */
export const optionOf = (options: object, name: PropertyKey): unknown =>
  isPolluted(options, name) ? undefined : Reflect.get(options, name);

function observerOf(receiver: ObservableReceiver): object {
  return {
    get closed() {
      return receiver.closed;
    },
    /** Part of the ECMAScript proposal: receives the subscription before anything is emitted. */
    start: (subscription: unknown) => {
      const teardown = asTeardown(subscription);
      if (teardown) receiver.add(teardown);
    },
    next(this: { unsubscribe?(): void } | undefined, value: unknown) {
      receiver.next(value);
      // RxJS 5 and 6 call this on an object of their own, whose `unsubscribe` ends the subscription. See
      // findings/rxjs6-derives-from-observer.sh.
      if (receiver.closed) this?.unsubscribe?.();
    },
    error: (error: unknown) => receiver.error(error),
    complete: () => receiver.complete(),
    add: (teardown: Teardown) => receiver.add(teardown),
    remove: (teardown: Teardown) => receiver.remove(teardown),
    unsubscribe: () => receiver.unsubscribe(),
  };
}

function asTeardown(returned: unknown): Teardown | undefined {
  if (typeof returned === 'function') return returned as () => void;
  const unsubscribe: unknown = (returned as { unsubscribe?: unknown } | null | undefined)?.unsubscribe;
  return typeof unsubscribe === 'function' ? (returned as Teardown) : undefined;
}

// RxJS's `from` cannot be used: it chooses between `Symbol.observable` and `@@observable` at import, and a polyfill may
// define the symbol later.
function interopOf(candidate: ObservableCandidate): (() => unknown) | undefined {
  const { observable } = Symbol as { observable?: symbol };
  const bySymbol = observable === undefined ? undefined : candidate[observable];
  const method = typeof bySymbol === 'function' ? bySymbol : candidate['@@observable'];
  return typeof method === 'function' ? (method as () => unknown) : undefined;
}

/**
 * Whether a value is a browser's `Observable`, as in Chromium 156, also one of another page. It is subscribed to with a
 * signal and returns nothing, and RxJS 7.8 does not recognize it. See findings/browser-observable-and-rxjs.sh.
 */
const isNativeObservable = (candidate: ObservableCandidate): boolean =>
  Object.prototype.toString.call(candidate) === '[object Observable]';

/** The listeners of each signal. A signal without listeners has no entry. */
const listenerGroups = new WeakMap<AbortSignal, ListenerGroup>();

/**
 * All listeners of one signal, which share one event listener. Node 20 would warn of a leak from the eleventh on. See
 * findings/abort-signal-listener-warning.sh.
 */
class ListenerGroup {
  private readonly members = new Set<{ readonly listener: AbortListener }>();
  private readonly signal: AbortSignal;
  private readonly aborted = (): void => {
    this.detach();
    const { reason } = this.signal;
    const failures: unknown[] = [];
    // A listener that is removed meanwhile is not called.
    for (const { listener } of this.members) {
      try {
        listener(reason);
      } catch (error) {
        failures.push(error);
      }
    }
    if (failures.length > 0) throw failures[0];
  };

  constructor(signal: AbortSignal) {
    this.signal = signal;
    signal.addEventListener('abort', this.aborted);
    listenerGroups.set(signal, this);
  }

  add(listener: AbortListener): () => void {
    const member = { listener };
    this.members.add(member);
    return () => {
      if (this.members.delete(member) && this.members.size === 0) this.detach();
    };
  }

  private detach(): void {
    if (listenerGroups.get(this.signal) !== this) return;
    listenerGroups.delete(this.signal);
    this.signal.removeEventListener('abort', this.aborted);
  }
}
