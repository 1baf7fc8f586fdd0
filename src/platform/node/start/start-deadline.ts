import { stat } from 'node:fs';
import { Observable, of, type SchedulerLike, switchAll, switchMap, timer } from 'rxjs';
import type { LateStart } from '../../platform-types.js';
import { debugging } from '../inspector/debugging.js';

/** Maximum number of times that a thread gets its `startTimeout` while files cannot be loaded. */
const MAX_PERIODS = 10;
/** The libuv thread pool is busy if a trivial request takes longer than this. */
const BUSY_MS = 50;

const BUSY = ' The thread pool of this process, in which Node loads files, was busy: see UV_THREADPOOL_SIZE.';

/**
 * Emits when the start of a thread has taken too long. Node loads files in the libuv thread pool. If that is busy, the
 * thread is not at fault, and gets the same time again.
 */
export function startDeadline(timeout: number, clock: SchedulerLike, isLoading: () => boolean): Observable<LateStart> {
  function deadline(times: number, periods = 1): Observable<LateStart> {
    const timedOut = (wasBusy: boolean): Observable<LateStart> => of({ times, hint: wasBusy ? BUSY : '' });
    const extensions$ = new Observable<Observable<LateStart>>((subscriber) => {
      const askedAt = clock.now();
      // The thread pool may never answer.
      subscriber.next(deadline(MAX_PERIODS, MAX_PERIODS - times));
      stat('.', () => subscriber.next(clock.now() - askedAt > BUSY_MS ? deadline(times + 1) : timedOut(times > 1)));
    });
    return timer(periods * timeout, clock).pipe(
      switchMap(() => {
        if (debugging?.suspends('startTimeout')) return deadline(times);
        if (!isLoading()) return timedOut(false);
        return times === MAX_PERIODS ? timedOut(true) : extensions$.pipe(switchAll());
      }),
    );
  }
  return deadline(1);
}
