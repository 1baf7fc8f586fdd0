// The phases of a stream, which its input and its output share.

import { BehaviorSubject, filter, type Observable, take } from 'rxjs';

/**
 * A stream only moves forward through these phases, and may skip `draining`.
 * - `opening`: the scheduler is being started. The dispatcher does not know the stream yet.
 * - `reading`: tasks are pulled from the scheduler.
 * - `draining`: the scheduler was told to stop, and delivers the tasks that it has already taken.
 * - `finishing`: the input has ended. The remaining outcomes are on their way to the consumer.
 * - `releasing`: all outcomes are delivered. The scheduler is cleaning up.
 */
type Name = 'opening' | 'reading' | 'draining' | 'finishing' | 'releasing' | 'ended';

/** A pool may have a hundred thousand streams, so each subscribes to its phase only while it waits for a change. */
export class StreamPhase extends BehaviorSubject<Name> {
  /** Emits once and completes when the stream is in `phase`. */
  entered(phase: Name): Observable<Name> {
    return this.pipe(
      filter((each) => each === phase),
      take(1),
    );
  }

  /** Emits whenever the stream is in another phase, which may be at once. */
  left(phase: Name): Observable<Name> {
    return this.pipe(filter(() => this.value !== phase));
  }

  /** Runs `work` as soon as the dispatcher knows the stream, which is at once unless it is still `opening`. */
  whenOpen(work: () => void): void {
    if (this.value === 'opening') this.entered('reading').subscribe(work);
    else work();
  }
}
