import type { Quorum } from 'rearguard';
import { expect, it } from 'vitest';
import { read } from '../fixtures/shared-cells.mjs';
import { gate, sharedCells } from '../support/gate.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, closed, echoes, latest, open, type TestTask, until, workersIn } from '../support/pools.js';
import { outcomesOn, solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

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
