import { expect, test } from 'vitest';
import { judgeOutcomes } from './nats/judge.mjs';
import { judgeProgress } from './nats/judge-progress.mjs';
import { outcomeOf, paddingOf } from './nats/workload.mjs';

const GOOD = '0 0/0,0 1/0,0 2/0';

test.each([
  [[], '0 2/0,1 0/0,0 1/0,1 2/0'],
  [['1 lost: 1/0'], '0 0/0,0 2/0'],
  [['1 wrong: 1/failed'], `${GOOD},0 1/failed`],
])('the judge finds %j in %s', (expected, results) => {
  expect(judgeOutcomes({ tasks: 3, features: [] }, results.split(',')).complaints).toEqual(expected);
});

test.each([
  [[], ['ordered'], `${GOOD},1 1/0,1 2/0`],
  [['1 delivered twice to one caller: 1/0'], [], `${GOOD},0 1/0`],
  [['1 out of order: 1/0'], ['ordered'], '0 0/0,0 2/0,0 1/0'],
  [[], ['key'], '0 0/0,0 2/0,0 1/0'],
])('for remote, it finds %j with %j in %s', (expected, features, results) => {
  expect(judgeOutcomes({ mode: 'remote', tasks: 3, features }, results.split(',')).complaints).toEqual(expected);
});

test('a large value with two swapped chunks is reported as corrupt', () => {
  const settings = { features: ['large'] };
  const ballast = paddingOf('40', settings);
  const swapped =
    ballast.slice(0, 600) + ballast.slice(1_200, 1_800) + ballast.slice(600, 1_200) + ballast.slice(1_800);
  expect(outcomeOf({ outcome: '40/0', ballast }, settings)).toBe('40/0');
  expect(outcomeOf({ outcome: '40/0', ballast: swapped }, settings)).toBe('40/0-damaged');
});

const NO_FAULTS = { faults: [], outcomes: [], until: 0, processes: [], idle: [] };

test.each([
  { blocks: false, seconds: [14, 28, 39], gap: undefined },
  { blocks: false, seconds: [21, 30], gap: '21.0' },
  { blocks: true, seconds: [34], gap: undefined },
  { blocks: true, seconds: [36], gap: '16.0' },
  // An outcome that was already in flight must not hide a stall.
  { blocks: false, seconds: [0.1, 19, 30], gap: '18.9' },
  { blocks: true, seconds: [21], gap: '19.0' },
])('with a fault from 0 to 20 s and outcomes at $seconds, it finds a gap of $gap', ({ blocks, seconds, gap }) => {
  const faults = [{ what: 'the cut', from: 0, to: 20_000, blocks }];
  const { complaints } = judgeProgress({
    ...NO_FAULTS,
    faults,
    outcomes: seconds.map((s) => s * 1_000),
    until: 40_000,
  });
  expect(complaints).toEqual(gap ? [`no outcome for ${gap} s after the cut`] : []);
});

test.each([
  [undefined, {}],
  [undefined, { isKilled: true, ended: 'SIGKILL' }],
  ['p has ended with code 0, without any output', { ended: 'code 0' }],
  ['p has ended with Error', { said: { failed: 'Error' }, isKilled: true }],
  ['p has ended with complete', { said: { complete: true }, ended: 'code 0' }],
  ['p has not ended with complete', { mustEnd: 'complete', said: { complete: true } }],
])('it finds that %s, of the process %j', (complaint, process) => {
  const { complaints } = judgeProgress({ ...NO_FAULTS, processes: [{ name: 'p', ...process }] });
  expect(complaints).toEqual(complaint ? [complaint] : []);
});

test('it finds a process that stalls while the others work', () => {
  expect(judgeProgress({ ...NO_FAULTS, idle: ['p'] }).complaints).toEqual(['p has not worked since the start']);
});
