// The values of an asynchronous source share a round while no worker could start them. Inline workers do not do this.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Pool, pullFrom, solveWith } from 'rearguard';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { SharedSlice } from '../../src/base/platform/time-slicer.js';
import { Round } from '../../src/dispatch/round.js';
import { TaskCost } from '../../src/dispatch/task-cost.js';
import { gate } from '../support/gate.js';
import { all, echoes, expectConservation, open, type TestTask } from '../support/pools.js';
import { waitUntil } from '../support/wait-for.js';

const TINY_TASKS = 2_000;

type Script = (pool: Pool<TestTask, unknown>) => AsyncGenerator<TestTask>;

afterEach(() => void vi.restoreAllMocks());

const watchRounds = () => vi.spyOn(Round.prototype, 'applyInputs');

describe('an asynchronous source', () => {
  /** Runs tiny tasks, so that batches are large. The source continues with `script` when all workers are idle. */
  async function afterTinyTasks(size: number, script: Script, taskMs = 0.001): Promise<unknown[]> {
    // On a busy machine, the measured times would keep the batches small.
    const { onFinished } = TaskCost.prototype;
    vi.spyOn(TaskCost.prototype, 'onFinished').mockImplementation(function (this: TaskCost, count, _runTime, batch) {
      onFinished.call(this, count, count * taskMs, batch);
    });
    const pool = open({ size });
    onTestFinished(() => pool.terminate());
    async function* source() {
      yield* echoes(TINY_TASKS);
      await waitUntil(() => pool.status.done === TINY_TASKS);
      await waitUntil(() => pool.status.workers.filter(({ state }) => state === 'idle').length === size);
      yield* script(pool);
    }
    const results = await all(pullFrom(source).pipe(solveWith(pool, { ordered: true })));
    return results.slice(TINY_TASKS);
  }

  /** Like `afterTinyTasks`, but the only worker is blocked during `script`. */
  const whileBusy = (script: Script) =>
    afterTinyTasks(1, async function* (pool) {
      const blocked = gate();
      yield { do: 'gate', gate: blocked.cells };
      await blocked.arrived(1);
      try {
        yield* script(pool);
      } finally {
        blocked.open();
      }
    });

  it('shares a round among up to 64 values while the workers are busy', () =>
    whileBusy(async function* () {
      const rounds = watchRounds();
      yield* echoes(640);
      expect(rounds.mock.calls.length).toBeGreaterThanOrEqual(10);
      expect(rounds.mock.calls.length).toBeLessThan(160);
    }));

  it('gets its round in the next turn if no more values come', () =>
    whileBusy(async function* () {
      yield* echoes(2);
      const rounds = watchRounds();
      yield* echoes(1);
      await nextTurn();
      expect(rounds).toHaveBeenCalled();
    }));

  it('has its values copied as soon as a busy worker can prefetch them, so it may reuse a ring of objects', async () => {
    const ring = Array.from({ length: 4 }, () => ({ do: 'echo', value: 0 }));
    async function* script() {
      // A worker that seems to be late gets no more tasks, so the time stands still.
      const clock = vi.spyOn(Round.prototype, 'readClock').mockReturnValue();
      const slice = vi.spyOn(SharedSlice.prototype, 'enter').mockReturnValue(true);
      for (let value = 0; value < 9; value++) yield Object.assign(ring[value % ring.length] as TestTask, { value });
      clock.mockRestore();
      slice.mockRestore();
    }
    // Tasks of 2 ms make batches of 8, and half a batch is enough to be prefetched.
    expect(await afterTinyTasks(1, script, 2)).toEqual([...Array(9).keys()]);
  });

  it('has every pulled task counted in the status', () =>
    whileBusy(async function* (pool) {
      let { pulled } = pool.status;
      for (const task of echoes(100)) {
        yield task;
        expect(pool.status.pulled).toBe(++pulled);
        expectConservation(pool.status);
      }
    }));

  it('gives an idle worker a task at once', () =>
    afterTinyTasks(2, async function* (pool) {
      const blocked = gate();
      try {
        for (const inFlight of [1, 2]) {
          yield { do: 'gate', gate: blocked.cells };
          expect(pool.status).toMatchObject({ queued: 0, inFlight });
        }
      } finally {
        blocked.open();
      }
    }));

  it('spreads slow tasks after tiny ones over all workers', () =>
    afterTinyTasks(4, async function* (pool) {
      const blocked = gate();
      try {
        yield* Array(12).fill({ do: 'gate', gate: blocked.cells });
        await nextTurn();
        expect(pool.status.workers.map(({ state }) => state)).toEqual(Array(4).fill('busy'));
        await blocked.arrived(4);
      } finally {
        blocked.open();
      }
    }));

  it('may reuse its object for as long as a worker is free', async () => {
    const results = await afterTinyTasks(3, async function* () {
      const task = { do: 'echo', value: 0 };
      for (; task.value < 3; task.value++) yield task;
    });
    expect(results).toEqual([0, 1, 2]);
  });
});
