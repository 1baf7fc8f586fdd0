// Recognizes the Observable that a callback of the user has returned, at once or through a promise.

import { Observable } from 'rxjs';
import { isObject } from '../utils/is-object.js';
import { isObservableLike, isRxObservable, subscribeTo } from '../utils/observables.js';
import { tryOr } from '../utils/try-or.js';

/**
 * Returns the Observable to subscribe to, or undefined for any other value. That of another library counts only if its
 * class has a static `from`. Stores and actors have none: a callback returns them by accident, and they never complete.
 */
export function returnedObservable(value: unknown): Observable<unknown> | undefined {
  if (!isObject(value)) return undefined;
  if (isRxObservable(value)) return value;
  // A proxy may have a function for every name, or reject being inspected.
  const isForeign = tryOr(() => Object.getPrototypeOf(value)?.constructor?.from && isObservableLike(value));
  return isForeign ? new Observable((subscriber) => subscribeTo(value, subscriber)) : undefined;
}
