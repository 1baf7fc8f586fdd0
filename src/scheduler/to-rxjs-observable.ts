import { type InteropObservable, Observable } from 'rxjs';
import { isObservableLike, type ObservableReceiver, subscribeTo } from '../base/interop/foreign-observable.js';

/** Whether `value` is an Observable, of this RxJS or of any other library. */
export const isAnyObservable = isObservableLike as (
  value: object,
) => value is Observable<unknown> | InteropObservable<unknown>;

/** Converts any Observable to one of this RxJS. */
export function toObservable<T>(value: Observable<T> | InteropObservable<T>): Observable<T> {
  if (value instanceof Observable) return value;
  return new Observable((subscriber) => subscribeTo(value, subscriber as ObservableReceiver));
}
