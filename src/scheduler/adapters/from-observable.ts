import type { InteropObservable, Observable } from 'rxjs';
import type { OpenSource, Overflow } from '../../base/contract/source.js';
import { openPushed } from '../open-push-source.js';
import { toObservable } from '../to-rxjs-observable.js';

/**
 * Subscribes to an Observable at once and holds its values until there are credits for them.
 *
 * **Backpressure**: the stages that feed it are paused, and the overflow policy limits the values that come all the
 * same. A completion or an error is passed on after the waiting values.
 *
 * **Cancellation**: `close()` unsubscribes once. An overflow unsubscribes at once.
 */
export function fromObservable<T>(
  observable: Observable<T> | InteropObservable<T>,
  overflow: Overflow | undefined,
): OpenSource<T> {
  const advice = 'begin the pipe with pullFrom(…) of an iterable, a stream or fromDemand(…), which can be paused';
  return (sink, { stage } = {}) => openPushed(sink, { overflow, advice, stage }, () => toObservable(observable));
}
