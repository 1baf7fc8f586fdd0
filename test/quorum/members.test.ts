import { BehaviorSubject, type Observable } from 'rxjs';
import { expect, it } from 'vitest';
import type { Member, MemberState } from '../../src/quorum/quorum.js';
import { Members, quorumOf } from '../../src/quorum/quorum.js';

function join(members: Members, kind: Member['kind'], id: number, state: MemberState) {
  const state$ = new BehaviorSubject(state);
  members.add(kind, id, state$);
  return state$;
}

function collect<T>(source$: Observable<T>): T[] {
  const values: T[] = [];
  source$.subscribe((value) => values.push(value));
  return values;
}

it.each([
  ['starting', false, false],
  ['idle', true, false],
  ['busy', false, false],
  ['stopping', false, false],
  ['stopped', true, true],
  ['lost', true, true],
] as const)('with a %s member, allIdle is %s and allStopped is %s', (state, allIdle, allStopped) => {
  expect(quorumOf([{ id: 'worker-1', kind: 'worker', state }])).toMatchObject({ allIdle, allStopped });
});

it('emits once for each member that joins, changes or leaves', () => {
  const members = new Members();
  const quorums = collect(members.quorum$);
  const worker$ = join(members, 'worker', 1, 'starting');
  join(members, 'scheduler', 1, 'busy');
  worker$.next('idle');
  worker$.next('idle');
  worker$.complete();
  expect(quorums.map((quorum) => quorum.members.map(({ id, state }) => `${id} ${state}`))).toEqual([
    [],
    ['worker-1 starting'],
    ['worker-1 starting', 'scheduler-1 busy'],
    ['worker-1 idle', 'scheduler-1 busy'],
    ['scheduler-1 busy'],
  ]);
});

it('ends with the current state if an earlier subscriber changes it again', () => {
  const members = new Members();
  const worker$ = join(members, 'worker', 1, 'busy');
  members.quorum$.subscribe(({ allIdle }) => allIdle && worker$.next('stopping'));
  const quorums = collect(members.quorum$);
  worker$.next('idle');
  expect(quorums.at(-1)?.members).toMatchObject([{ state: 'stopping' }]);
});
