import { expect, test } from 'vitest';
import { judge, judgeQueue } from '../../bench/nats/chaos/judge.mjs';
import { judgeProgress } from '../../bench/nats/chaos/judge-progress.mjs';
import { ballastOf, outcomeOf } from '../../bench/nats/chaos/workload.mjs';

const GOOD = '0 0/0,0 1/0,0 2/0';

test.each([
  [undefined, GOOD, 'begin h 0 k,away h,begin i 0 k,end i 0 k,begin i 1 k'],
  [undefined, '0 0/0,0 1/0,1 1/0,1 2/0', ''],
  ['1 lost: 1/0', '0 0/0,0 2/0', ''],
  ['1 wrong: damaged', `${GOOD},0 damaged`, ''],
  ['1 doubled: 2/0', `${GOOD},0 2/0`, ''],
  ['1 doubled: 0/0', `${GOOD},1 0/0`, ''],
  ['1 misordered: 1/0', '0 0/0,0 2/0,1 1/0', ''],
  ['1 misordered: 0 began after 1', GOOD, 'begin h 1 k,end h 1 k,begin h 0 k'],
  ['1 overlapping: 1 beside 0', GOOD, 'begin h 0 k,begin i 1 k'],
  [undefined, GOOD, 'away h,begin i 1 k,begin h 0 k'],
  ['1 overlapping: 1 beside 0', GOOD, 'away h,back h,begin h 0 k,begin i 1 k'],
])('the judge of the chaos over many machines finds %s in %s', (complaint, results, attempts) => {
  const lines = { results: results.split(','), attempts: attempts.split(','), dispatch: [], status: undefined };
  const { complaints } = judge({ tasks: 3, features: ['ordered', 'key'] }, lines);
  expect(complaints).toEqual(complaint ? [complaint] : []);
});

const sent = (count: number, key?: string) =>
  Array.from({ length: count }, (_, n) => `${n} sent ${n} ${key ?? n} ${n} 0`);

test.each([
  [undefined, sent(8)],
  ['1 early: 8', sent(9)],
  [undefined, ['8 replaced', ...sent(9)]],
  ['1 early: 2', sent(3, 'k')],
  [undefined, ['0 sent 0 a 0 0', '0 queued 1', '0 sent 1 b 0 0']],
  [undefined, ['0 queued 1', '0 sent 0 a 0 0', '0 sent 1 a 0 0']],
  ['1 outranked: 0 went before 1', ['0 queued 1', '0 sent 0 a 0 0', '0 sent 1 b 0 0']],
])('it finds %s in what was handed out (%#)', (complaint, dispatch) => {
  const lines = { results: [], attempts: [], dispatch, status: undefined };
  const { complaints } = judge({ tasks: 0, features: ['priority', 'key', 'rate'] }, lines);
  expect(complaints).toEqual(complaint ? [complaint] : []);
});

test.each([
  [[], 6],
  [['1 crowded: 6 beside 6 others'], 7],
])('it finds %j if %i tasks run under a shared limit of 6', (expected, count) => {
  const attempts = Array.from({ length: count }, (_, n) => `begin h ${n} k run-${n % 2}`);
  const lines = { results: [], attempts, dispatch: [], status: undefined };
  expect(judge({ tasks: 0, features: ['shared'] }, lines).complaints).toEqual(expected);
});

test.each([
  [[], '0 2/0,1 0/0,0 1/0,1 2/0'],
  [['1 lost: 1/0'], '0 0/0,0 2/0'],
  [['1 wrong: 1/failed'], `${GOOD},0 1/failed`],
])('of the queue it finds %j in %s', (expected, results) => {
  expect(judgeQueue({ tasks: 3, features: [] }, results.split(',')).complaints).toEqual(expected);
});

test('a large value with two pieces in the wrong order is damaged', () => {
  const settings = { subject: 'natsPool', features: ['large'] };
  const ballast = ballastOf('40', settings);
  const swapped =
    ballast.slice(0, 600) + ballast.slice(1_200, 1_800) + ballast.slice(600, 1_200) + ballast.slice(1_800);
  expect(outcomeOf({ outcome: '40a/0', ballast }, settings)).toBe('40a/0');
  expect(outcomeOf({ outcome: '40a/0', ballast: swapped }, settings)).toBe('40a/0-damaged');
});

const CALM = { faults: [], outcomes: [], until: 0, processes: [], idle: [] };

test.each([
  { blocks: false, seconds: [14, 28, 39], gap: undefined },
  { blocks: false, seconds: [21, 30], gap: '21.0' },
  { blocks: true, seconds: [34], gap: undefined },
  { blocks: true, seconds: [36], gap: '16.0' },
  // An outcome that was under way hides no stall.
  { blocks: false, seconds: [0.1, 19, 30], gap: '18.9' },
  { blocks: true, seconds: [21], gap: '19.0' },
])('with a fault from 0 to 20 s and outcomes at $seconds, it finds a gap of $gap', ({ blocks, seconds, gap }) => {
  const faults = [{ what: 'the cut', from: 0, to: 20_000, blocks }];
  const { complaints } = judgeProgress({ ...CALM, faults, outcomes: seconds.map((s) => s * 1_000), until: 40_000 });
  expect(complaints).toEqual(gap ? [`no outcome for ${gap} s after the cut`] : []);
});

test.each([
  [undefined, {}],
  [undefined, { isKilled: true, ended: 'SIGKILL' }],
  [undefined, { mustEnd: 'ReplacedError', said: { failed: 'ReplacedError: …' }, ended: 'code 0' }],
  ['p has ended with code 0, and said nothing', { ended: 'code 0' }],
  ['p has ended with Error', { said: { failed: 'Error' }, isKilled: true }],
  ['p has ended with complete', { said: { complete: true }, ended: 'code 0' }],
  ['p has not ended with ReplacedError', { mustEnd: 'ReplacedError' }],
  ['p has not ended with complete', { mustEnd: 'complete', said: { complete: true } }],
])('it finds that %s, of the process %j', (complaint, process) => {
  const { complaints } = judgeProgress({ ...CALM, processes: [{ name: 'p', ...process }] });
  expect(complaints).toEqual(complaint ? [complaint] : []);
});

test('it finds a process that stalls while the others work', () => {
  expect(judgeProgress({ ...CALM, idle: ['p'] }).complaints).toEqual(['p has not worked since the start']);
});
