import { SpawnError } from 'rearguard';
import { expect, it } from 'vitest';
import { read } from '../../fixtures/shared-cells.mjs';
import { type Gate, gate, sharedCells } from '../../support/gate.js';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { closed, echoes, expectEnd, open, runPool, until } from '../../support/pools.js';
import { normalizeStartTimeout } from '../../support/start-timeout.js';

expectNothingLeftBehind();

const exits = ({ cells }: Gate): number => read(cells, 1);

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
  const setups = { 1: { do: 'never' } };
  const workerData = { onExit: onExit.cells, holdsThread: true, counter: sharedCells(1), setups };
  const pool = open({ size: 1, startTimeout: 4_000, workerData });
  const reasons: string[] = [];
  pool.observe({ workerLost: (_, { reason }) => void reasons.push(normalizeStartTimeout(reason)) });
  expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
  expect(reasons).toEqual(['was not ready within 4000 ms (startTimeout): its setup has not finished']);
  expect(exits(onExit)).toBe(1);
  await closed(pool);
});
