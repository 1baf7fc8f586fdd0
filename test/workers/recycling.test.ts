import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createPool, type Pool, type Quorum } from 'rearguard';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Recycle } from '../../src/options/types.js';
import { read } from '../fixtures/shared-cells.mjs';
import { gate, sharedCells } from '../support/gate.js';
import { openInline } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import {
  all,
  closed,
  echoes,
  expectEnd,
  latest,
  open,
  type TestTask,
  typedFixture,
  until,
  workersIn,
} from '../support/pools.js';
import { outcomesOn, solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

describe('recycling', () => {
  const activeWorkers = (quorum: Quorum): number[] => workersIn(quorum, 'idle', 'busy');
  const isRenewed = (quorum: Quorum): boolean => activeWorkers(quorum).filter((id) => id > 2).length === 2;
  const log = () => sharedCells(2);

  it('recycles by task count, with teardown and without affecting tasks', async () => {
    const cells = log();
    const pool = open({ size: 2, queueCapacity: 1, recycle: { maxTasks: 10 }, workerData: { log: cells } });
    await until(pool.quorum$, (quorum) => activeWorkers(quorum).length === 2);
    let given = 0;
    // Tasks are not distributed evenly, so the scheduler continues until both workers have done enough.
    function* actions(): Generator<TestTask> {
      for (; !isRenewed(latest(pool.quorum$)); given++) yield { do: 'busy', ms: 1 };
    }
    const outcomes = await all(outcomesOn(pool, actions));
    expect(outcomes).toHaveLength(given);
    for (const outcome of outcomes) expect(outcome).toMatchObject({ status: 'done', attempts: 1 });
    expect(await closed(pool)).toMatchObject({ done: given, retried: 0, lostWorkers: 0 });
    expect(read(cells, 0)).toBeGreaterThanOrEqual(4);
    expect(read(cells, 1)).toBe(read(cells, 0));
  });

  it('recycles by age while the pool is idle', async () => {
    const cells = log();
    const pool = open({ size: 1, recycle: { maxAge: 60 }, workerData: { log: cells } });
    await until(pool.quorum$, (quorum) => activeWorkers(quorum).length === 1);
    await until(pool.quorum$, (quorum) => activeWorkers(quorum).some((id) => id > 2));
    expect(await closed(pool)).toMatchObject({ lostWorkers: 0 });
    expect(read(cells, 1)).toBe(read(cells, 0));
  });

  it('recycles by heap size as soon as a result reports it', async () => {
    const pool = open({ size: 1, recycle: { maxHeapMb: 60 } });
    expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 1 });
    await until(pool.quorum$, (quorum) => activeWorkers(quorum).length === 1);
    // The worker checks its heap only now and then, so the loop keeps giving it tasks.
    for (let rounds = 0; activeWorkers(latest(pool.quorum$)).includes(1); rounds++) {
      await pool.run(rounds === 0 ? { do: 'hoard', mb: 80 } : { do: 'busy', ms: 10 });
    }
    expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 2 });
    expect(await closed(pool)).toMatchObject({ lostWorkers: 0, retried: 0 });
  });

  it('lets the old worker finish its tasks', async () => {
    const held = gate();
    const pool = open({ size: 1, concurrencyPerWorker: 2, recycle: { maxTasks: 2 } });
    const long = pool.run({ do: 'waitThere', gate: held.cells });
    await held.arrived(1);
    expect(await pool.run({ do: 'echo', value: 'first' })).toBe('first');
    const next = pool.run({ do: 'context' });
    expect(latest(pool.status$).workers).toHaveLength(1);
    held.open();
    expect(await next).toMatchObject({ workerId: 2 });
    expect(await long).toMatchObject({ workerId: 1, attempt: 1 });
    expect(await closed(pool)).toMatchObject({ done: 3, lostWorkers: 0 });
  });

  it('starts another replacement if the first one fails in setup', async () => {
    const workerData = { counter: sharedCells(1), setups: { 2: { do: 'throw', message: 'no connection' } } };
    const pool = open({ size: 1, recycle: { maxTasks: 15 }, workerData });
    expect(await all(solveOn(pool, echoes(20)))).toHaveLength(20);
    expect(await closed(pool)).toMatchObject({ done: 20, retried: 0, lostWorkers: 1 });
  });

  it('terminates an old worker that does not exit, without counting a crash', async () => {
    const workerData = { teardown: { do: 'spin' } };
    const pool = open({ size: 1, stopTimeout: 50, recycle: { maxTasks: 1 }, workerData });
    expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
    await until(pool.quorum$, ({ members }) => members.length === 1 && members[0]?.id === 'worker-2');
    expect(await closed(pool)).toMatchObject({ done: 1, lostWorkers: 0 });
  });

  it('replaces an old worker only once if it crashes while exiting', async () => {
    const workerData = { teardown: { do: 'exit', code: 3 } };
    const pool = open({ size: 1, recycle: { maxTasks: 1 }, workerData });
    expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
    await until(pool.quorum$, ({ members }) => members.length === 1 && members[0]?.id === 'worker-2');
    expect(latest(pool.status$).workers).toHaveLength(1);
    await pool.terminate();
  });
});

describe('the limits of recycling', () => {
  const contexts = (count: number): TestTask[] => Array.from({ length: count }, () => ({ do: 'context' }));

  /** Returns how many tasks each worker has run. */
  function shares(results: readonly unknown[]): number[] {
    const counts = new Map<number, number>();
    for (const { workerId } of results as { workerId: number }[]) counts.set(workerId, (counts.get(workerId) ?? 0) + 1);
    return [...counts.values()];
  }

  it('with maxTasks: 1 each task has a dedicated worker', async () => {
    const pool = openInline({ size: 2, recycle: { maxTasks: 1 } });
    const results = await Promise.all(contexts(4).map((action) => pool.run(action)));
    expect(shares(results)).toEqual(new Array(4).fill(1));
    expect(await closed(pool)).toMatchObject({ done: 4, retried: 0, lostWorkers: 0 });
  });

  it('attempts that fail count, too', async () => {
    const seen: number[] = [];
    const pool = openInline({ size: 1, recycle: { maxTasks: 1 } });
    const turns = [{ do: 'throw', message: 'not yet' }, { do: 'context' }];
    for (let i = 0; i < 2; i++) {
      const { workerId } = (await pool.run({ do: 'inTurn', turns }, { retry: 1 })) as { workerId: number };
      seen.push(workerId);
    }
    expect(seen).toEqual([2, 4]);
    expect(await closed(pool)).toMatchObject({ done: 2, retried: 2, lostWorkers: 0 });
  });

  it('a task that could not be sent does not count towards maxTasks', async () => {
    const pool = openInline({ size: 1, recycle: { maxTasks: 2 } });
    await expect(pool.run({ do: 'echo', value: () => undefined })).rejects.toMatchObject({ name: 'TaskError' });
    expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 1 });
    expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 1 });
    expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 2 });
    await closed(pool);
  });

  it('no more tasks run at a time than there are workers', async () => {
    const running = new Int32Array(new SharedArrayBuffer(8));
    const pool = open({ size: 2, recycle: { maxTasks: 1 } });
    const actions = Array.from({ length: 5 }, () => ({ do: 'counted', cells: running, ms: 20 }));
    const most = (await Promise.all(actions.map((action) => pool.run(action)))) as number[];
    expect(Math.max(...most)).toBeLessThanOrEqual(2);
    await closed(pool);
  });
});

describe('recycling a worker that holds a lock', () => {
  let folder: string;
  let warnings: string[];
  const observed = (warning: Error): void =>
    void (warning.name === 'RearguardWarning' && warnings.push(warning.message));

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'lock-'));
    warnings = [];
    process.on('warning', observed);
  });
  afterEach(() => {
    process.off('warning', observed);
    rmSync(folder, { recursive: true });
  });

  const locked = (recycle: Recycle): Pool<TestTask, unknown> =>
    createPool(typedFixture<TestTask, unknown>('workers/lock.worker.mjs'), {
      size: 1,
      recycle,
      workerData: join(folder, 'lock'),
    });

  const action: TestTask = { do: 'nothing' };

  it('recycling ends the old worker before the new one is started, so its lock is free', async () => {
    const pool = locked({ maxTasks: 2 });
    const workers = await Promise.all(Array.from({ length: 8 }, () => pool.run(action)));
    expect(workers).toEqual([1, 1, 2, 2, 3, 3, 4, 4]);
    await pool.close();
    expect(await expectEnd(pool)).toMatchObject({ done: 8, lostWorkers: 0 });
    expect(warnings).toEqual([]);
  });
});
