import { Worker } from 'node:worker_threads';
import { createPool, SpawnError } from 'rearguard';
import { expect, it } from 'vitest';
import { gate, sharedCells } from '../support/gate.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, anyWorker, closed, echoes, expectEnd, fixture, open, until } from '../support/pools.js';
import { outcomesOn, solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

/** Opens a pool of two whose first worker starts normally and whose other workers do not. */
function openPartlyBroken(file: URL, options = {}) {
  let started = 0;
  const create = () => new Worker(started++ === 0 ? anyWorker : file);
  return createPool(create, { size: 2, ...options });
}

it.each([
  ['is missing', 'no-such.worker.mjs'],
  ['exits at the top level', 'exits-at-start.worker.mjs'],
])('continues with one worker when the file of the other %s', async (_, file) => {
  const pool = openPartlyBroken(fixture(file));
  await until(pool.status$, ({ lostWorkers }) => lostWorkers >= 3);
  const outcomes = await all(outcomesOn(pool, echoes(60)));
  for (const outcome of outcomes) expect(outcome).toMatchObject({ status: 'done', workerId: 1, attempts: 1 });
  expect(outcomes).toHaveLength(60);
  expect(await closed(pool)).toMatchObject({ phase: 'stopped', done: 60 });
});

it('continues with one worker when the setup of the other never ends', async () => {
  const counter = sharedCells(1);
  const never = { do: 'never' };
  const setups = { 2: never, 3: never, 4: never };
  const pool = open({ startTimeout: 2_000, workerData: { counter, setups } });
  await until(pool.status$, ({ lostWorkers }) => lostWorkers >= 1);
  expect(await all(solveOn(pool, echoes(20)))).toHaveLength(20);
  expect(await closed(pool)).toMatchObject({ done: 20 });
});

it('reaches full size if some workers start only on the second or third attempt', async () => {
  const held = gate();
  const counter = sharedCells(1);
  const fails = { do: 'throw', message: 'no connection' };
  const pool = open({ size: 2, workerData: { counter, setups: { 1: fails, 2: fails } } });
  await until(pool.status$, ({ workers }) => workers.filter(({ state }) => state === 'idle').length === 2);
  const calls = ['one', 'two'].map((value) => pool.run({ do: 'gate', gate: held.cells, value }));
  await held.arrived(2);
  held.open();
  expect(await Promise.all(calls)).toEqual(['one', 'two']);
  expect(await closed(pool)).toMatchObject({ lostWorkers: 2 });
});

it('errors with the real cause once the last worker is lost and no other can be started', async () => {
  const pool = openPartlyBroken(fixture('throws-at-start.worker.mjs'));
  await until(pool.status$, ({ lostWorkers }) => lostWorkers >= 3);
  const error = await pool.run({ do: 'exit', code: 1 }).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(SpawnError);
  expect(error).toMatchObject({ cause: { message: 'broken at the top' } });
  await expect(pool.run({ do: 'echo', value: 1 })).rejects.toBeInstanceOf(SpawnError);
  await pool.close();
  expect(await expectEnd(pool)).toMatchObject({ phase: 'stopped', done: 0, cancelled: 2 });
});
