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
  const lines = { results: results.split(','), attempts: attempts.split(','), status: undefined };
  const { complaints } = judge({ tasks: 3, seed: 1, features: ['order', 'key'] }, lines);
  expect(complaints).toEqual(complaint ? [complaint] : []);
});
