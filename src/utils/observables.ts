// Recognizes the Observables of any library, and subscribes to them.

import type { Observable } from 'rxjs';
import { isObject } from './is-object.js';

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
  if (!isObject(value)) return false;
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
      // test/upstream/rxjs6-derives-from-observer.sh.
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
 * signal and returns nothing, and RxJS 7.8 does not recognize it. See test/upstream/browser-observable-and-rxjs.sh.
 */
const isNativeObservable = (candidate: ObservableCandidate): boolean =>
  Object.prototype.toString.call(candidate) === '[object Observable]';
