import { expect, it } from 'vitest';
import { read } from '../../fixtures/shared-cells.mjs';
import { gate, sharedCells } from '../../support/gate.js';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { closed, open, until, workersIn } from '../../support/pools.js';

expectNothingLeftBehind();

/** Blocks the main thread, as a debugger, a long garbage collection or a busy program start does. */
const blockMainThread = (ms: number): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

it('does not time out a starting worker', async () => {
  const pool = open({ size: 2, startTimeout: 2_000 });
  const call = pool.run({ do: 'echo', value: 1 });
  blockMainThread(5_000);
  expect(await call).toBe(1);
  expect(await closed(pool)).toMatchObject({ done: 1, lostWorkers: 0 });
});

it('does not time out a task that finishes in time', async () => {
  const held = gate();
  const pool = open({ size: 1 });
  const call = pool.run({ do: 'gate', gate: held.cells, value: 'done' }, { timeout: 1_400 });
  await held.arrived(1);
  held.open();
  blockMainThread(1_600);
  expect(await call).toBe('done');
  expect(await closed(pool)).toMatchObject({ done: 1, failed: 0, lostWorkers: 0 });
});

it('does not treat a worker with an unstarted task as stuck', async () => {
  const pool = open({ size: 1 });
  expect(await pool.run({ do: 'echo', value: 0 })).toBe(0);
  const call = pool.run({ do: 'echo', value: 1 }, { timeout: 1_400 });
  blockMainThread(1_600);
  expect(await call).toBe(1);
  expect(await closed(pool)).toMatchObject({ done: 2, failed: 0, lostWorkers: 0 });
});

it('keeps a worker whose cancelled task stops in time', async () => {
  const held = gate();
  const pool = open({ size: 1, gracePeriod: 1_000 });
  const call = expect(pool.run({ do: 'untilAborted', gate: held.cells }, { timeout: 20 })).rejects.toMatchObject({
    name: 'TaskTimeoutError',
  });
  await held.arrived(1);
  await call;
  blockMainThread(1_600);
  expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 1 });
  expect(await closed(pool)).toMatchObject({ done: 1, failed: 1, lostWorkers: 0 });
});

it('does not forcibly terminate workers during teardown', async () => {
  const torn = sharedCells(2);
  const pool = open({ size: 2, stopTimeout: 100, workerData: { log: torn, teardown: { do: 'busy', ms: 60 } } });
  await until(pool.quorum$, (quorum) => workersIn(quorum, 'idle').length === 2);
  const end = pool.close();
  blockMainThread(1_600);
  await end;
  expect(read(torn, 1)).toBe(2);
});

it('does not forcibly terminate a worker that is being recycled', async () => {
  const onExit = gate();
  const workerData = { onExit: onExit.cells, teardown: { do: 'busy', ms: 60 } };
  const pool = open({ size: 1, stopTimeout: 100, recycle: { maxTasks: 1 }, workerData });
  expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
  await until(pool.quorum$, (quorum) => workersIn(quorum, 'stopping').includes(1));
  blockMainThread(1_600);
  await until(pool.quorum$, ({ members }) => !members.some(({ id }) => id === 'worker-1'));
  expect(read(onExit.cells, 1)).toBe(1);
  expect(await closed(pool)).toMatchObject({ done: 1, lostWorkers: 0 });
});
