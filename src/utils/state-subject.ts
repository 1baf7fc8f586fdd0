// A state that changes often and is rarely observed, such as whether a worker is busy.

import { Observable, Subject } from 'rxjs';

/** Works like a `BehaviorSubject`, but a change that nobody observes only sets a field. */
export class StateSubject<S> extends Observable<S> {
  value: S;
  /** Completes with this subject. Subscribing to it does not count as observing the state. */
  readonly completed$: Subject<never> = new Subject();
  private readonly changes$ = new Subject<S>();

  constructor(initial: S) {
    super((subscriber) => {
      const subscription = this.changes$.subscribe(subscriber);
      subscriber.next(this.value);
      return subscription;
    });
    this.value = initial;
  }

  next(state: S): void {
    this.value = state;
    if (this.changes$.observed) this.changes$.next(state);
  }

  complete(): void {
    this.completed$.complete();
    this.changes$.complete();
  }
}
