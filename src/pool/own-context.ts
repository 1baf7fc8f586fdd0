// Keeps the subscribers of `status$` and `quorum$` out of the async context of whatever has changed the pool.

import { Observable } from 'rxjs';
import { captureContext } from '#platform';

/** Delivers every notification in the async context in which the subscriber subscribed. */
export function inOwnContext<V>(values$: Observable<V>): Observable<V> {
  return new Observable((subscriber) => {
    const inContext = captureContext();
    return values$.subscribe({
      next: (value) => inContext(() => subscriber.next(value)),
      error: (error) => inContext(() => subscriber.error(error)),
      complete: () => inContext(() => subscriber.complete()),
    });
  });
}
