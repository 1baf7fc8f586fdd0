import { Observable, type SchedulerLike, type Subscription } from 'rxjs';
import { captureContext } from '#platform';
import { rxjsClock } from '../../platform/clocks.js';

/** Minimum time between two samples of a changing status. A change of phase is emitted at once. */
const SAMPLE_MS = 100;

/** An object whose status changes. */
export interface StatusSource<S> {
  readonly phase: string;
  /** Emits when `status` may have changed; hot. */
  readonly changed$: Observable<void>;
  status(): S;
  /** Starts to measure task times. Returns the function that stops this. */
  measure?(): () => void;
}

/**
 * Emits the status on subscription, then samples while it changes. Costs nothing without subscribers. Never completes.
 */
export function statusStream<S>(core: StatusSource<S>, clock: SchedulerLike = rxjsClock): Observable<S> {
  return new Observable((subscriber) => {
    let { phase } = core;
    let sample: Subscription | undefined;
    const inContext = captureContext();
    const stopMeasuring = core.measure?.();
    const emit = (): void => {
      sample?.unsubscribe();
      sample = undefined;
      inContext(() => subscriber.next(core.status()));
    };
    const changes = core.changed$.subscribe(() => {
      if (core.phase !== phase) {
        phase = core.phase;
        emit();
        // A failed pool still has to stop its workers. After `stopped` nothing changes any more.
      } else if (phase !== 'stopped') sample ??= clock.schedule(emit, SAMPLE_MS);
    });
    emit();
    return () => {
      sample?.unsubscribe();
      changes.unsubscribe();
      stopMeasuring?.();
    };
  });
}
