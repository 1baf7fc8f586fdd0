import { SpawnError } from 'rearguard';
import { expect, it } from 'vitest';
import { gate, sharedCells, valuesOf } from '../../support/gate.js';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { closed, echoes, expectEnd, open, runPool } from '../../support/pools.js';

expectNothingLeftBehind();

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

it('does not wait for a worker that is still in its setup when it is terminated', async () => {
  const held = gate();
  const setups = { 1: { do: 'gate', gate: held.cells } };
  const pool = open({ stopTimeout: 50, workerData: { counter: counter(), setups } });
  await held.arrived(1);
  await pool.terminate();
  expect(await expectEnd(pool)).toMatchObject({ done: 0, lostWorkers: 0 });
});
