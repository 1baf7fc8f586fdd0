import { BehaviorSubject, combineLatest, distinctUntilChanged, map, type Observable, of, switchMap } from 'rxjs';
import type { Member, MemberState, Quorum } from '../base/types/quorum.js';

export const isStopped = (state: MemberState): boolean => state === 'stopped' || state === 'lost';
export const isIdle = (state: MemberState): boolean => state === 'idle' || isStopped(state);

/** Derives the quorum, which is the combined state of a pool's workers and schedulers (task sources). */
export const quorumOf = (members: readonly Member[]): Quorum => ({
  members,
  allIdle: members.every(({ state }) => isIdle(state)),
  allStopped: members.every(({ state }) => isStopped(state)),
});

/**
 * The schedulers and workers of a pool. While nobody subscribes, adding a member, removing one and a change of state
 * each take constant time.
 */
export class Members {
  /** The set is changed in place, because a copy for each new member would take quadratic time. */
  private readonly members$ = new BehaviorSubject(new Set<Observable<Member>>());

  /** Emits the current quorum on subscription, then one for each change. Never completes or errors. */
  readonly quorum$: Observable<Quorum> = this.members$.pipe(
    // `combineLatest([])` would emit nothing.
    switchMap((members) => (members.size === 0 ? of([]) : combineLatest([...members]))),
    map(quorumOf),
  );

  /** Adds a member. It is removed when its `state$` completes. Repeating a state has no effect. */
  add(kind: Member['kind'], id: number, state$: BehaviorSubject<MemberState>): void {
    const member$ = state$.pipe(
      // If a subscriber causes another change, later subscribers receive the two states in reverse order.
      map(() => state$.value),
      distinctUntilChanged(),
      map((state) => ({ id: `${kind}-${id}`, kind, state })),
    );
    const members = this.members$.value.add(member$);
    state$.subscribe({
      complete: () => {
        members.delete(member$);
        this.members$.next(members);
      },
    });
    this.members$.next(members);
  }
}
