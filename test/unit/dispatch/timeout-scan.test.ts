import { describe, expect, test } from 'vitest';
import { type RunningLease, tagOf } from '../../../src/base/wire/shared-lease-state.js';
import { scanTimeouts, type TimeoutScanResult, timedWorkers } from '../../../src/dispatch/timeout-scan.js';
import { Planning } from './plan-driver.js';

const NOW = 10_000;
const running = (lease: number, forMs: number): RunningLease => ({ tag: tagOf(lease), since: NOW - forMs });

/** Creates a plan in which one worker got the tasks of a stream long ago. */
function planned(timeout: number | undefined, values = 'a', seesRunning = true): Planning {
  const planning = new Planning({ batch: 10, canSeeRunning: seesRunning, concurrency: seesRunning ? 1 : 3 });
  planning.open(1, { timeout });
  planning.ready(1);
  planning.pulled(1, ...values);
  planning.worker(1).lastAnswerAt = NOW;
  return planning;
}

const look = (planning: Planning, cells: readonly RunningLease[] | undefined): TimeoutScanResult =>
  scanTimeouts(timedWorkers(planning.state), planning.state.grace, () => cells, NOW);

describe('what is due', () => {
  test('is nothing, now or later, where nothing has a limit', () => {
    expect(look(planned(undefined, 'abc'), [running(0, 9999)])).toMatchObject({
      expired: [],
      unresponsive: [],
      nextAt: undefined,
    });
  });

  test('is a task that has run as long as it may, from its begin', () => {
    expect(look(planned(100), [running(0, 100)])).toMatchObject({
      expired: [{ worker: 1, lease: 0, task: { value: 'a' }, ranMs: 100 }],
      unresponsive: [],
    });
  });

  test.each([
    ['that has run too long', [running(0, 100)]],
    ['that is not begun', []],
  ])('is no task %s while the limits are suspended, which is looked at again', (_, cells) => {
    const { state } = planned(100);
    const scan = scanTimeouts(
      timedWorkers(state),
      0,
      () => cells,
      2 * NOW,
      undefined,
      () => true,
    );
    expect(scan).toMatchObject({ expired: [], unresponsive: [], nextAt: 2 * NOW + 1_000 });
  });

  test('is a limit that is over but for the rounding of the times', () => {
    const planning = planned(0.2, 'a', false);
    for (const task of planning.worker(1).openLeases) if (task && task !== 'abandoned') task.leasedAt = 0.1;
    // 0.2 - (0.3 - 0.1) is 2.8e-17, and adding that to 0.3 gives 0.3 again.
    const now = 0.3;
    expect(scanTimeouts(timedWorkers(planning.state), planning.state.grace, () => undefined, now)).toMatchObject({
      expired: [{ lease: 0 }],
    });
  });

  test('is no task that waits for credit, which is looked at again soon', () => {
    const waiting: RunningLease = { ...running(0, 5_000), waitsAfterMs: 7 };
    expect(look(planned(800), [waiting])).toMatchObject({ expired: [], unresponsive: [], nextAt: NOW + 100 });
    expect(look(planned(8), [waiting])).toMatchObject({ expired: [], nextAt: NOW + 10 });
  });

  test('is a task that has run as long as it may, and waits for credit now', () => {
    expect(look(planned(100), [{ ...running(0, 5_000), waitsAfterMs: 100 }])).toMatchObject({
      expired: [{ lease: 0, ranMs: 100 }],
    });
  });

  test('is looked at again when the one that runs will have run its time', () => {
    expect(look(planned(100), [running(0, 30)])).toMatchObject({ expired: [], nextAt: NOW + 70 });
  });

  test('is no task that only waits behind another, however long', () => {
    const { expired, unresponsive } = look(planned(100, 'ab'), [running(0, 50)]);
    expect([expired, unresponsive]).toEqual([[], []]);
  });

  test('is every one of several that run side by side', () => {
    const planning = planned(100, 'abc');
    expect(look(planning, [running(0, 150), running(1, 50), running(2, 100)])).toMatchObject({
      expired: [{ lease: 0 }, { lease: 2 }],
      nextAt: NOW + 50,
    });
  });

  test('counts from the hand-over where nobody can see what runs', () => {
    const planning = planned(100, 'abc', false);
    const at = [NOW - 100, NOW - 99, NOW];
    for (const [i, task] of planning.worker(1).openLeases.entries())
      if (task && task !== 'abandoned') task.leasedAt = at[i] ?? 0;
    expect(look(planning, undefined)).toMatchObject({ expired: [{ lease: 0 }], nextAt: NOW + 1 });
  });

  test('is a worker that has not given up what it runs within its grace', () => {
    const planning = planned(100);
    planning.timedOut(1, 0, undefined, NOW - 1000);
    expect(look(planning, [running(0, 1100)])).toMatchObject({
      expired: [],
      unresponsive: [{ worker: 1, what: 'was ended by force: it did not give up a task within 1000 ms' }],
    });
  });

  test('gives a task its grace from its begin, if that was after it was given up', () => {
    const planning = planned(100, 'ab');
    planning.answered(1, { first: 0 });
    planning.timedOut(1, 1, undefined, NOW - 5000);
    expect(look(planning, [running(1, 400)])).toMatchObject({ unresponsive: [], nextAt: NOW + 600 });
  });

  test('is no worker whose abandoned task only waits behind another', () => {
    const planning = planned(undefined, 'ab');
    planning.timedOut(1, 1, undefined, NOW - 5000);
    expect(look(planning, [running(0, 9000)])).toMatchObject({ unresponsive: [], nextAt: NOW + 1000 });
  });

  test('is a worker that begins nothing of what it was given, since it was last heard', () => {
    const planning = planned(100, 'ab');
    planning.worker(1).lastAnswerAt = NOW - 999;
    expect(look(planning, [])).toMatchObject({ unresponsive: [], nextAt: NOW + 1 });
    planning.worker(1).lastAnswerAt = NOW - 1000;
    expect(look(planning, [])).toMatchObject({
      unresponsive: [{ worker: 1, what: 'was ended by force: it did not begin a task within 1000 ms' }],
    });
  });

  test('has the whole time limit of a task to begin it, if that is longer than the grace', () => {
    const planning = planned(3000, 'ab');
    planning.worker(1).lastAnswerAt = NOW - 2999;
    expect(look(planning, [])).toMatchObject({ unresponsive: [], nextAt: NOW + 1 });
    planning.worker(1).lastAnswerAt = NOW - 3000;
    expect(look(planning, [])).toMatchObject({ unresponsive: [{ worker: 1 }] });
  });

  test('gives a worker that runs nothing the grace from when it was last heard, for it to reach what was given up', () => {
    const planning = planned(undefined);
    planning.timedOut(1, 0, undefined, NOW - 5000);
    planning.worker(1).lastAnswerAt = NOW - 999;
    expect(look(planning, [])).toMatchObject({ unresponsive: [], nextAt: NOW + 1 });
    planning.worker(1).lastAnswerAt = NOW - 1000;
    expect(look(planning, [])).toMatchObject({ unresponsive: [{ worker: 1 }] });
  });

  test('gives no worker more grace for its other answers where nobody can see what runs', () => {
    const planning = planned(100, 'abc', false);
    planning.timedOut(1, 0, undefined, NOW - 1000);
    expect(look(planning, undefined)).toMatchObject({ unresponsive: [{ worker: 1 }] });
  });

  test('is no worker that is being ended already', () => {
    const planning = planned(100);
    planning.apply({ type: 'worker-ending', worker: 1 });
    expect(look(planning, [running(0, 500)])).toMatchObject({ expired: [], unresponsive: [], nextAt: undefined });
  });
});
