import { BehaviorSubject, combineLatest, map, type Observable, of, switchMap } from 'rxjs';
import type { Member, MemberState, Quorum } from '../base/contract/quorum.js';

/** Lets a member report its state. */
export interface MemberHandle {
  /** Reports the current state. Reporting the same state again has no effect. */
  report(state: MemberState): void;
  /** Removes the member. */
  leave(): void;
}

/** The members of a quorum and their latest states. */
export interface Membership {
  /** Emits the latest quorum on subscription, then one for each change. Never completes or errors. */
  readonly quorum$: Observable<Quorum>;
  join(id: string, kind: Member['kind'], state: MemberState): MemberHandle;
}

/**
 * Combines the states of all members with `combineLatest`. Each state is a `BehaviorSubject`, so a member that reports
 * nothing new never delays the others. An empty membership is a quorum as well; it is handled apart, because
 * `combineLatest` of nothing would complete.
 *
 * Without subscribers to `quorum$`, a report costs one assignment. With subscribers, it costs a copy of the list of
 * members, and adding a member costs a subscription to each of them.
 */
export function newMembership(): Membership {
  // One map, changed in place: a copy for each new member would cost quadratic time.
  const members$ = new BehaviorSubject(new Map<number, BehaviorSubject<Member>>());
  let joined = 0;
  const update = (edit: (members: Map<number, BehaviorSubject<Member>>) => void): void => {
    edit(members$.value);
    members$.next(members$.value);
  };
  return {
    quorum$: members$.pipe(
      switchMap((members) => (members.size === 0 ? of([]) : combineLatest([...members.values()]))),
      map(quorumOf),
    ),
    join(id, kind, state) {
      const state$ = new BehaviorSubject<Member>({ id, kind, state });
      const key = joined++;
      update((members) => members.set(key, state$));
      return {
        report: (next) => {
          if (state$.value.state !== next) state$.next({ id, kind, state: next });
        },
        leave: () => update((members) => members.delete(key)),
      };
    },
  };
}

/** Derives the quorum from the states of its members. */
export function quorumOf(members: readonly Member[]): Quorum {
  return {
    members,
    allIdle: members.every(({ state }) => state === 'idle' || isGone(state)),
    allStopped: members.every(({ state }) => isGone(state)),
  };
}

const isGone = (state: MemberState): boolean => state === 'stopped' || state === 'lost';
