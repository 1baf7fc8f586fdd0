import { expect, test } from 'vitest';
import { judge } from '../../bench/nats/chaos/judge.mjs';

const GOOD = '0 0/0,0 1/0,0 2/0';

test.each([
  [undefined, GOOD, 'begin h 0 k,killed h,begin i 0 k,end i 0 k,begin i 1 k'],
  [undefined, '0 0/0,0 1/0,1 1/0,1 2/0', ''],
  ['1 lost: 1/0', '0 0/0,0 2/0', ''],
  ['1 wrong: damaged', `${GOOD},0 damaged`, ''],
  ['1 doubled: 2/0', `${GOOD},0 2/0`, ''],
  ['1 doubled: 0/0', `${GOOD},1 0/0`, ''],
  ['1 misordered: 1/0', '0 0/0,0 2/0,1 1/0', ''],
  ['1 misordered: 0 began after 1', GOOD, 'begin h 1 k,end h 1 k,begin h 0 k'],
  ['1 overlapping: 1 beside 0', GOOD, 'begin h 0 k,begin i 1 k'],
])('the judge of the chaos over many machines finds %s in %s', (complaint, results, attempts) => {
  const lines = { results: results.split(','), attempts: attempts.split(','), dispatch: [], status: undefined };
  const { complaints } = judge({ tasks: 3, seed: 1, features: ['order', 'key'] }, lines);
  expect(complaints).toEqual(complaint ? [complaint] : []);
});

const sent = (count: number, key?: string) =>
  Array.from({ length: count }, (_, n) => `${n} sent ${n} ${key ?? n} ${n} 0`);

test.each([
  [undefined, sent(25)],
  ['1 early: 25', sent(26)],
  ['1 early: 5', sent(6, 'k')],
  [undefined, ['0 sent 0 a 0 0', '0 queued 1', '0 sent 1 b 0 0']],
  [undefined, ['0 queued 1', '0 sent 0 a 0 0', '0 sent 1 a 0 0']],
  ['1 outranked: 0 went before 1', ['0 queued 1', '0 sent 0 a 0 0', '0 sent 1 b 0 0']],
])('it finds %s in what was handed out (%#)', (complaint, dispatch) => {
  const lines = { results: [], attempts: [], dispatch, status: undefined };
  const { complaints } = judge({ tasks: 0, seed: 2, features: ['order', 'key', 'rate'] }, lines);
  expect(complaints).toEqual(complaint ? [complaint] : []);
});
