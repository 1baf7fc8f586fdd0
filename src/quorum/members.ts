import {
  BehaviorSubject,
  combineLatest,
  concat,
  defer,
  distinctUntilChanged,
  endWith,
  filter,
  map,
  mergeMap,
  type Observable,
  of,
  pairwise,
  Subject,
  scan,
  startWith,
  switchMap,
} from 'rxjs';
import type { Member, MemberState, Quorum } from '../base/contract/quorum.js';

/** A quorum without its list of members. */
export type QuorumSummary = Omit<Quorum, 'members'>;

const isStopped = (state: MemberState): boolean => state === 'stopped' || state === 'lost';
const isIdle = (state: MemberState): boolean => state === 'idle' || isStopped(state);

/** Derives the quorum from the states of its members. */
export const quorumOf = (members: readonly Member[]): Quorum => ({
  members,
  allIdle: members.every(({ state }) => isIdle(state)),
  allStopped: members.every(({ state }) => isStopped(state)),
});

/** The set is changed in place, because a copy for each new member would take quadratic time. */
type MemberSet = BehaviorSubject<Set<Observable<Member>>>;

/**
 * The schedulers and workers of a pool. While nobody subscribes, adding a member, removing one and a change of state
 * each take constant time.
 */
export class Members {
  private readonly all$: MemberSet = new BehaviorSubject(new Set());
  private readonly workers$: MemberSet = new BehaviorSubject(new Set());
  private readonly added$ = new Subject<Observable<Member>>();

  /** Emits the current quorum on subscription, then one for each change. Never completes or errors. */
  readonly quorum$: Observable<Quorum> = combineStates(this.all$);

  /**
   * Like `quorum$`, but the cost of a change does not depend on the number of schedulers. A closing pool subscribes to
   * this, because it may have thousands of streams.
   */
  readonly summary$: Observable<QuorumSummary> = combineLatest(
    // The schedulers come first, so that all of them are counted before anything is emitted.
    [defer(() => this.countSchedulers()), combineStates(this.workers$)],
    (schedulers, workers) => ({
      allIdle: schedulers.notIdle === 0 && workers.allIdle,
      allStopped: schedulers.notStopped === 0 && workers.allStopped,
    }),
  );

  /** Adds a member. It is removed when its `state$` completes. Repeating a state has no effect. */
  add(kind: Member['kind'], id: number, state$: BehaviorSubject<MemberState>): void {
    const member$ = state$.pipe(
      // If a subscriber causes another change, later subscribers receive the two states in reverse order.
      map(() => state$.value),
      distinctUntilChanged(),
      map((state) => ({ id: `${kind}-${id}`, kind, state })),
    );
    const sets = kind === 'worker' ? [this.all$, this.workers$] : [this.all$];
    const publish = (): void => {
      for (const set$ of sets) set$.next(set$.value);
    };
    for (const set$ of sets) set$.value.add(member$);
    state$.subscribe({
      complete: () => {
        for (const set$ of sets) set$.value.delete(member$);
        publish();
      },
    });
    this.added$.next(member$);
    publish();
  }

  private countSchedulers(): Observable<{ notIdle: number; notStopped: number }> {
    const none = { notIdle: 0, notStopped: 0 };
    return concat(this.all$.value, this.added$).pipe(
      filter((member$) => !this.workers$.value.has(member$)),
      mergeMap(transitionsOf),
      scan(
        ({ notIdle, notStopped }, [from, to]) => ({
          notIdle: notIdle + Number(isIdle(from)) - Number(isIdle(to)),
          notStopped: notStopped + Number(isStopped(from)) - Number(isStopped(to)),
        }),
        none,
      ),
      startWith(none),
    );
  }
}

function combineStates(members$: MemberSet): Observable<Quorum> {
  return members$.pipe(
    // `combineLatest([])` would emit nothing.
    switchMap((members) => (members.size === 0 ? of([]) : combineLatest([...members]))),
    map(quorumOf),
  );
}

/** A member counts as stopped before it is added and after it is removed. */
function transitionsOf(member$: Observable<Member>): Observable<[MemberState, MemberState]> {
  return member$.pipe(
    map(({ state }) => state),
    startWith('stopped' as const),
    endWith('stopped' as const),
    pairwise(),
  );
}
