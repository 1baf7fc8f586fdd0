import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { BroadcastChannel } from 'node:worker_threads';
import { createPool, SpawnError, TeardownError, WorkerLostError, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { read } from '../fixtures/shared-cells.mjs';
import { type Gate, gate, sharedCells, valuesOf } from '../support/gate.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import {
  all,
  anyWorker,
  closed,
  echoes,
  expectEnd,
  latest,
  open,
  report,
  runPool,
  type TestTask,
  until,
  workersIn,
} from '../support/pools.js';
import { scaled } from '../support/property-runs.js';
import { outcomesOn } from '../support/solve-on.js';
import { normalizeStartTimeout } from '../support/start-timeout.js';
import { useBatchesOf } from '../support/stream-tuning.js';
import { allowSlowExits, holdTimeLimitsWhile } from '../support/time-limits.js';

expectNothingLeftBehind();

describe('an exit during setup', () => {
  const counter = () => sharedCells(1);
  const exits = { do: 'exit', code: 6 };

  it('ends with the reason when every worker exits during its setup', async () => {
    const { failure, status } = await runPool(echoes(20), {
      size: 1,
      workerData: { counter: counter(), setups: { 1: exits, 2: exits, 3: exits } },
    });
    expect(failure?.error).toBeInstanceOf(SpawnError);
    expect((failure?.error as Error | undefined)?.message).toContain('exited with code 6');
    expect(status).toMatchObject({ done: 0, cancelled: 20, lostWorkers: 3 });
  });

  it('runs setup in replacements too, and tries again when one of them exits in it', async () => {
    const workerData = { counter: counter(), setups: { 2: exits }, log: sharedCells(2) };
    const pool = open({ size: 1, workerData });
    expect(await pool.run({ do: 'inTurn', turns: [exits, { do: 'echo', value: 'again' }] })).toBe('again');
    expect(await closed(pool)).toMatchObject({ done: 1, lostWorkers: 2 });
    // Two workers finished their setup. The one that was left ran its teardown.
    expect(valuesOf(workerData.log, 2)).toEqual([2, 1]);
  });

  it('lets a worker finish its setup after the work is done, then tears it down', async () => {
    const held = gate();
    const log = sharedCells(2);
    const pool = open({ workerData: { log, counter: counter(), setups: { 1: { do: 'gate', gate: held.cells } } } });
    expect(await pool.run({ do: 'echo', value: 'by the other' })).toBe('by the other');
    await held.arrived(1);
    const over = closed(pool);
    held.open();
    expect(await over).toMatchObject({ done: 1, lostWorkers: 0 });
    expect(valuesOf(log, 2)).toEqual([2, 2]);
  });

  it('lets a thread load its file after terminate(), and then ends it', async () => {
    const channel = new BroadcastChannel('slow-load');
    channel.unref();
    onTestFinished(() => channel.close());
    const options = { size: 1, gracePeriod: 0, stopTimeout: 600_000 };
    const pool = createPool(new URL('../fixtures/slow-load.worker.mjs', import.meta.url), options);
    await once(channel, 'message');
    const terminated = pool.terminate();
    // Once a later pool has used up its grace period, so has this one.
    await createPool(inlineWorker(String, { setup: () => new Promise(() => undefined) }), options).terminate();
    channel.postMessage('continue');
    expect(await once(channel, 'message')).toMatchObject([{ data: 'loaded' }]);
    await terminated;
  });

  it('does not wait for a worker that is still in its setup when it is terminated', async () => {
    const held = gate();
    const setups = { 1: { do: 'gate', gate: held.cells } };
    const pool = open({ stopTimeout: 600_000, workerData: { counter: counter(), setups } });
    await held.arrived(1);
    await pool.terminate();
    expect(await expectEnd(pool)).toMatchObject({ done: 0, lostWorkers: 0 });
  });
});

describe('an exit while idle', () => {
  it.each([
    ['exits with code 0', { do: 'exit', code: 0 }],
    ['throws outside any task', { do: 'uncaught', message: 'nobody asked' }],
  ])('replaces a worker that %s while idle, without affecting any task', async (_, next) => {
    const pool = open();
    const held = gate();
    expect(await pool.run({ do: 'resultThen', gate: held.cells, value: 'before', next })).toBe('before');
    const both = await until(pool.quorum$, (quorum) => workersIn(quorum, 'idle').length === 2);
    held.open();
    const others = await until(
      pool.quorum$,
      (quorum) => workersIn(quorum, 'idle').length === 2 && workersIn(quorum, 'idle').some((id) => id > 2),
    );
    expect(workersIn(both, 'idle')).toEqual([1, 2]);
    expect(workersIn(others, 'idle')).toContain(3);
    expect(await pool.run({ do: 'context' })).toMatchObject({ attempt: 1 });
    expect(await closed(pool)).toMatchObject({ done: 2, failed: 0, retried: 0, lostWorkers: 1 });
  });

  it('replaces every worker of a pool in which all exit', async () => {
    const pool = open({ size: 3 });
    const held = gate();
    const task = { do: 'resultThenHeld', gate: held.cells, value: 1, next: { do: 'exit', code: 1 } };
    await until(pool.quorum$, (quorum) => workersIn(quorum, 'idle').length === 3);
    await Promise.all([task, task, task].map((each) => pool.run(each)));
    await held.arrived(3);
    held.open();
    await until(pool.quorum$, (quorum) => workersIn(quorum, 'idle').filter((id) => id > 3).length === 3);
    expect(latest(pool.status$).lostWorkers).toBe(3);
    expect(await pool.run({ do: 'echo', value: 'after' })).toBe('after');
    await closed(pool);
  });
});

describe('an exit while responding', () => {
  const exits: TestTask = { do: 'exitWhenCopied', code: 7 };

  it('an exit while a result is cloned is attributed to that task, and the pool survives', async () => {
    const pool = open({ size: 1 });
    const error = await pool.run(exits).catch((reason: unknown) => reason);
    expect(error).toBeInstanceOf(WorkerLostError);
    expect(error).toMatchObject({ task: exits, attempts: 3, exitCode: 7 });
    expect((error as Error).message).toContain('crash 3, maxCrashes is 3');
    expect(await pool.run({ do: 'echo', value: 'still there' })).toBe('still there');
    expect(await closed(pool)).toMatchObject({ done: 1, failed: 1, lostWorkers: 3 });
  });

  it('the other tasks of the batch are unaffected', async () => {
    useBatchesOf(8);
    const pool = open({ size: 1 });
    const tasks = [...echoes(5), exits, ...echoes(5)];
    const outcomes = await all(outcomesOn(pool, tasks, { maxCrashes: 1 }));
    expect(outcomes.filter(({ status }) => status === 'done')).toHaveLength(10);
    expect(outcomes.filter(({ status }) => status === 'failed')).toMatchObject([{ index: 5 }]);
    expect(await closed(pool)).toMatchObject({ done: 10, failed: 1, lostWorkers: 1 });
  });
});

describe('an exit on request', () => {
  it('asks a worker to exit before it is terminated because of a task: its exit handlers run in the thread', async () => {
    allowSlowExits();
    const onExit = gate();
    const pool = open({ size: 1, gracePeriod: 800, workerData: { onExit: onExit.cells } });
    await expect(pool.run({ do: 'never' }, { timeout: 20 })).rejects.toMatchObject({ name: 'TaskTimeoutError' });
    await onExit.arrived(1);
    await until(pool.status$, ({ lostWorkers }) => lostWorkers === 1);
    await pool.close();
    await expectEnd(pool);
  });

  it('asks a worker to exit if it ignores a cancellation by terminate()', async () => {
    allowSlowExits();
    const onExit = gate();
    const held = gate();
    const pool = open({ size: 1, stopTimeout: 30, workerData: { onExit: onExit.cells } });
    const call = pool.run({ do: 'never', gate: held.cells });
    const rejected = expect(call).rejects.toMatchObject({ name: 'AbortError' });
    await held.arrived(1);
    await pool.terminate();
    await rejected;
    await onExit.arrived(1);
    await expectEnd(pool);
  });

  it('asks a worker to exit whose teardown does not end', async () => {
    allowSlowExits();
    const onExit = gate();
    const workerData = { onExit: onExit.cells, teardown: { do: 'never' } };
    const pool = open({ size: 1, stopTimeout: 30, workerData });
    expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
    await expect(pool.close()).rejects.toThrow(TeardownError);
    await onExit.arrived(1);
    await expectEnd(pool);
  });

  it('terminates a worker that cannot receive the request', async () => {
    const onExit = gate();
    const held = gate();
    const pool = open({ size: 1, stopTimeout: 30, workerData: { onExit: onExit.cells } });
    const rejected = expect(pool.run({ do: 'spin', gate: held.cells })).rejects.toMatchObject({ name: 'AbortError' });
    await held.arrived(1);
    await pool.terminate();
    await rejected;
    await expectEnd(pool);
    expect(read(onExit.cells, 1)).toBe(0);
  });
});

describe('an exit during shutdown', () => {
  it('delivers every result, then errors, when a worker exits between its last result and "stopped"', async () => {
    const held = gate();
    const pool$ = workerPool({
      scheduler: [{ do: 'resultThenHeld', gate: held.cells, value: 'last', next: { do: 'exit', code: 4 } }],
      worker: anyWorker,
      size: 1,
    });
    const ended = report(pool$);
    await held.arrived(1);
    await until(pool$.quorum$, (quorum) => workersIn(quorum, 'stopping').length === 1);
    held.open();
    const { results, failure, status } = await ended;
    expect(results).toEqual(['last']);
    expect(failure?.error).toBeInstanceOf(TeardownError);
    expect((failure?.error as Error | undefined)?.message).toContain('exited with code 4 before it had stopped');
    expect(status).toMatchObject({ done: 1, lostWorkers: 1 });
  });

  it('does not fail close() if the task in which it exits has already timed out', async () => {
    const held = gate();
    const pool = open({ size: 1, gracePeriod: 60_000, stopTimeout: 60_000 });
    const call = pool.run({ do: 'gateThen', gate: held.cells, next: { do: 'exit', code: 3 } }, { timeout: 20 });
    await expect(call).rejects.toMatchObject({ name: 'TaskTimeoutError' });
    const closing = pool.close();
    await until(pool.quorum$, (quorum) => workersIn(quorum, 'stopping').length === 1);
    held.open();
    await closing;
    expect(latest(pool.status$)).toMatchObject({ phase: 'stopped', lostWorkers: 1 });
  });

  it.each(Array.from({ length: scaled(8) }, (_, round) => round))(
    'neither loses nor duplicates a result when workers exit as soon as they have one (round %i)',
    async () => {
      useBatchesOf(1);
      const next = { do: 'exit', code: 0 };
      const tasks = echoes(4).map((first) => ({ do: 'resultThenAtOnce', first, next }));
      const { results, failure, status } = await runPool(tasks);
      // It depends on timing whether the last worker was told to stop before it exited.
      if (failure) expect(failure.error).toBeInstanceOf(TeardownError);
      expect(results.sort()).toEqual([0, 1, 2, 3]);
      expect(status).toMatchObject({ done: 4, failed: 0 });
    },
  );
});

describe('exit handlers', () => {
  const exits = ({ cells }: Gate): number => read(cells, 1);
  beforeEach(allowSlowExits);

  it.each([true, false])(
    'exit handlers run at close() and terminate(); something keeps the thread alive: %s',
    async (holdsThread) => {
      for (const end of ['close', 'terminate'] as const) {
        const onExit = gate();
        const pool = open({ size: 1, workerData: { onExit: onExit.cells, holdsThread } });
        expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
        await pool[end]();
        expect(exits(onExit)).toBe(1);
        await expectEnd(pool);
      }
    },
  );

  it('exit handlers run when a worker is recycled', async () => {
    const onExit = gate();
    const workerData = { onExit: onExit.cells, holdsThread: true };
    const pool = open({ size: 1, recycle: { maxTasks: 1 }, workerData });
    expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
    await until(pool.quorum$, ({ members }) => members.length === 1 && members[0]?.id === 'worker-2');
    expect(exits(onExit)).toBe(1);
    expect(await closed(pool)).toMatchObject({ done: 1, lostWorkers: 0 });
    expect(exits(onExit)).toBe(2);
  });

  it('exit handlers run when an idle worker is stopped', async () => {
    const onExit = gate();
    const workerData = { onExit: onExit.cells, holdsThread: true };
    const pool = open({ size: { min: 0, max: 1 }, idleTimeout: 10, workerData });
    expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
    await until(pool.quorum$, ({ members }) => members.length === 0);
    expect(exits(onExit)).toBe(1);
    await closed(pool);
  });

  it('exit handlers run when setup or a hook for broadcasts fails', async () => {
    const onExit = gate();
    const workerData = { onExit: onExit.cells, holdsThread: true, failSetup: true };
    expect((await runPool(echoes(1), { size: 1, workerData })).failure?.error).toBeInstanceOf(SpawnError);
    expect(exits(onExit)).toBe(3);

    const fails = sharedCells(1);
    const pool = open({ size: 1, workerData: { onExit: onExit.cells, holdsThread: true } });
    expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
    pool.broadcast({ fails, times: 1 });
    await until(pool.status$, ({ lostWorkers }) => lostWorkers === 1);
    expect(exits(onExit)).toBe(4);
    await closed(pool);
  });

  it('exit handlers run when a worker times out during startup', async () => {
    const onExit = gate();
    const [opened, inSetup] = [gate(), gate()];
    opened.open();
    // A worker tells the pool of its setup only after the first `await` in it.
    const setups = { 1: { do: 'waitThen', gate: opened.cells, next: { do: 'never', gate: inSetup.cells } } };
    const workerData = { onExit: onExit.cells, holdsThread: true, counter: sharedCells(1), setups };
    const startTimeout = 70;
    // Only the first worker can time out, and only once it is in its setup.
    let isStuck = false;
    holdTimeLimitsWhile((ms) => ms !== startTimeout || !isStuck || exits(onExit) > 0);
    const pool = open({ size: 1, startTimeout, workerData });
    const reasons: string[] = [];
    pool.observe({ workerLost: (_, { reason }) => void reasons.push(normalizeStartTimeout(reason)) });
    await inSetup.arrived(1);
    // The gate is quicker than that message.
    await nextTurn();
    await nextTurn();
    isStuck = true;
    expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
    expect(reasons).toEqual(['was not ready within 70 ms (startTimeout): its setup has not finished']);
    expect(exits(onExit)).toBe(1);
    await closed(pool);
  });
});
