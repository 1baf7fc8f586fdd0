import { expect, it } from 'vitest';
import { gate, sharedCells, valuesOf } from '../support/gate.js';
import { openInline, runInline } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, closed, echoes, latest, open, runPool, until, workersIn } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

it('grows while there are more tasks than workers, and shrinks after idleTimeout, with a teardown for each', async () => {
  const log = sharedCells(2);
  const held = gate();
  const pool = open({ size: { min: 1, max: 3 }, idleTimeout: 60, workerData: { log } });
  expect(latest(pool.quorum$).members).toHaveLength(1);
  const calls = [1, 2, 3, 4].map((value) => pool.run({ do: 'gate', gate: held.cells, value }));
  await held.arrived(3);
  held.open();
  expect(await Promise.all(calls)).toEqual([1, 2, 3, 4]);
  await until(pool.quorum$, ({ members }) => members.length === 1);
  expect(valuesOf(log, 2)).toEqual([3, 2]);
  expect(await pool.run({ do: 'echo', value: 'by the last' })).toBe('by the last');
  expect(await closed(pool)).toMatchObject({ done: 5, lostWorkers: 0 });
  expect(valuesOf(log, 2)).toEqual([3, 3]);
});

it('with min: 0, has no workers before the first task or after the last', async () => {
  const pool = openInline({ size: { min: 0, max: 2 }, idleTimeout: 40 });
  expect(latest(pool.quorum$).members).toEqual([]);
  expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 1 });
  await until(pool.quorum$, ({ members }) => members.length === 0);
  expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 2 });
  expect(await closed(pool)).toMatchObject({ done: 2, lostWorkers: 0 });
});

it('closes although no worker was ever started', async () => {
  const pool = open({ size: { min: 0, max: 2 } });
  expect(await closed(pool)).toMatchObject({ pulled: 0, workers: [] });
});

it('starts no worker for a run without tasks', async () => {
  const { results, failure, status } = await runPool([], { size: { min: 0, max: 2 } });
  expect(failure).toBeUndefined();
  expect(results).toEqual([]);
  expect(status).toMatchObject({ pulled: 0, workers: [] });
});

it('scales from zero and back to zero during a run', async () => {
  const { results, failure } = await runInline(echoes(200), { size: { min: 0, max: 3 } });
  expect(failure).toBeUndefined();
  expect(results).toHaveLength(200);
});

it('reports a startup failure when scaling from zero', async () => {
  const counter = sharedCells(1);
  const fails = { do: 'throw', message: 'no connection' };
  const setups = Object.fromEntries(Array.from({ length: 20 }, (_, at) => [at + 1, fails]));
  const { failure } = await runPool(echoes(3), { size: { min: 0, max: 1 }, workerData: { counter, setups } });
  expect(failure?.error).toMatchObject({ name: 'SpawnError', cause: { message: 'no connection' } });
});

it('replaces a crashed worker if it is still needed', async () => {
  const pool = open({ size: { min: 0, max: 2 }, idleTimeout: 40 });
  const turns = [
    { do: 'exit', code: 1 },
    { do: 'echo', value: 'again' },
  ];
  expect(await all(solveOn(pool, [{ do: 'inTurn', turns }, ...echoes(20)]))).toHaveLength(21);
  await until(pool.quorum$, ({ members }) => members.length === 0);
  expect(await closed(pool)).toMatchObject({ done: 21, retried: 1, lostWorkers: 1 });
});

it('does not stop a busy worker', async () => {
  const pool = openInline({ size: { min: 1, max: 2 }, idleTimeout: 30 });
  const held = gate();
  const calls = [1, 2].map(() => pool.run({ do: 'waitThere', gate: held.cells }));
  await held.arrived(2);
  // The timeout of a third call shows that more than `idleTimeout` has passed.
  const signal = AbortSignal.timeout(90);
  await expect(pool.run({ do: 'echo' }, { signal })).rejects.toMatchObject({ name: 'TimeoutError' });
  expect(workersIn(latest(pool.quorum$), 'busy')).toEqual([1, 2]);
  held.open();
  expect(await Promise.all(calls)).toHaveLength(2);
  expect(await closed(pool)).toMatchObject({ done: 2, cancelled: 1, lostWorkers: 0 });
});
