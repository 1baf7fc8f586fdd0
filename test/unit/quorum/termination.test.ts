import { BehaviorSubject, type Observable, shareReplay } from 'rxjs';
import { describe, expect, test } from 'vitest';
import type { MemberState } from '../../../src/base/contract/quorum.js';
import { quorumOf } from '../../../src/quorum/members.js';
import { type RunProgress, termination, verdict } from '../../../src/quorum/termination.js';
import { marbles } from './marbles.js';

const of = (...states: MemberState[]) => quorumOf(states.map((state, i) => ({ id: `${i}`, kind: 'worker', state })));
const QUORUMS = {
  n: of(),
  a: of('starting', 'idle'),
  b: of('busy', 'idle'),
  i: of('idle', 'idle'),
  t: of('stopping', 'stopped'),
  s: of('stopped', 'stopped'),
  l: of('lost', 'lost'),
};
const ACCOUNTS: Record<string, RunProgress> = {
  o: { quiet: false, drained: false },
  q: { quiet: true, drained: false },
  d: { quiet: true, drained: true },
  a: { quiet: true, drained: true, abandoned: true },
};
const VERDICTS = { S: 'stop', C: 'complete' };

/** Like the streams of a pool, it emits its latest value on subscription. */
const replayed = <V>(values$: Observable<V>) => values$.pipe(shareReplay(1));

/** Checks the verdicts for streams of quorums and accounts. */
function says(quorums: string, accounts: string, verdicts: string): void {
  marbles(({ cold, expectObservable }) => {
    const end$ = termination(replayed(cold(quorums, QUORUMS)), replayed(cold(accounts, ACCOUNTS)));
    expectObservable(end$).toBe(verdicts, VERDICTS);
  });
}

describe('termination', () => {
  test('says stop once all are idle and nothing is left, and complete once all have gone', () =>
    says('b--i---t--s', 'o-q-----d--', '---S------(C|)'));

  test('says nothing while nothing is left but somebody is busy', () => says('b------', 'o-q-d--', '-------'));

  test('says nothing while all are idle but a task is on the way between them', () =>
    says('b-i-b--', 'o------', '-------'));

  test('says nothing while somebody is only starting', () => says('a------', 'q-d----', '-------'));

  test('does not wait for somebody who is busy with what was cancelled', () =>
    says('b---t-s', 'o-a-d--', '--S---(C|)'));

  test('waits for the last result to be taken', () => says('i--s-----', 'q-----d--', 'S-----(C|)'));

  test('takes nothing back while some have gone and others are about to', () =>
    says('i-t-t-s', 'd------', 'S-----(C|)'));

  test('takes nothing back when a word that was on its way says busy', () => says('i-b-i-s', 'd------', 'S-----(C|)'));

  test('tells everybody to stop even if all that are on the roll are gone', () => {
    says('l--', 'o-d', '--(SC|)');
    says('n--', 'o-d', '--(SC|)');
  });

  test('tells them to stop though they are all gone and results are still to be taken', () =>
    says('l----', 'o-q-d', '--S-(C|)'));

  test('completes once, whatever is said afterwards', () => says('i-s-b-s', 'd------', 'S-(C|)'));

  test('waits for a member that joins when all are told to stop, then lets go of both streams', () => {
    const quorum$ = new BehaviorSubject(QUORUMS.n);
    const accounts$ = new BehaviorSubject({ quiet: true, drained: true });
    const said: string[] = [];
    termination(quorum$, accounts$).subscribe((verdict) => {
      said.push(verdict);
      if (verdict === 'stop') quorum$.next(QUORUMS.t);
    });
    expect(said).toEqual(['stop']);
    quorum$.next(QUORUMS.s);
    expect(said).toEqual(['stop', 'complete']);
    expect([quorum$.observed, accounts$.observed]).toEqual([false, false]);
  });
});

describe('a verdict', () => {
  test.each([
    ['wait', 'i', 'o'],
    ['wait', 's', 'o'],
    ['wait', 'b', 'd'],
    ['wait', 't', 'd'],
    ['stop', 'i', 'q'],
    ['stop', 'i', 'd'],
    ['stop', 'b', 'a'],
    ['stop', 's', 'q'],
    ['complete', 's', 'd'],
    ['complete', 'l', 'd'],
  ] as const)('is %s for quorum %s and accounts %s', (expected, quorum, accounts) => {
    expect(verdict(QUORUMS[quorum], ACCOUNTS[accounts] as RunProgress)).toBe(expected);
  });
});
