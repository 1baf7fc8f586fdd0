// Verifies the migration guide's claims about piscina and tinypool worker files, using the real packages.
import { createPool } from 'rearguard';
import { expect, onTestFinished, test } from 'vitest';
import { gate } from '../../support/gate.js';

function poolOf(file: string, options = {}) {
  const pool = createPool<unknown, unknown>(new URL(file, import.meta.url), { size: 1, ...options });
  onTestFinished(() => pool.close());
  return pool;
}

test('an abort ends the thread, and the call rejects with its reason', async () => {
  const pool = poolOf('../../fixtures/migration/actions.mjs');
  const thread = await pool.run({ do: 'thread' });
  const [call, begun] = [new AbortController(), gate()];
  const waiting = pool.run({ do: 'wait', begun: begun.cells }, { signal: call.signal });
  await begun.arrived(1);
  call.abort('too late');
  await expect(waiting).rejects.toBe('too late');
  expect(await pool.run({ do: 'thread' })).not.toBe(thread);
});

test.each(['piscina', 'tinypool'])('a worker may import %s to transfer its result', async (solver) => {
  const pool = poolOf('./transfer.worker.mjs', { workerData: 2 ** 20 });
  expect(await pool.solver(solver).run(undefined)).toHaveLength(2 ** 20);
  expect(await pool.solver('bytesLeft').run(undefined)).toBe(0);
});

test.each(['thread', 'process'] as const)('piscina and tinypool export workerData in a %s', async (isolation) => {
  const pool = createPool(new URL('./worker-data.worker.mjs', import.meta.url), { size: 1, isolation, workerData: 7 });
  expect(await pool.run(0)).toEqual([7, 7]);
  await pool.close();
});

test.each(['thread', 'process'] as const)('piscina and tinypool recognize a worker in a %s', async (isolation) => {
  const marks = { piscina: [true, true], tinypool: [isolation === 'thread', 1], workerId: 1 };
  expect(await poolOf('./marks.worker.mjs', { isolation }).run(0)).toEqual(marks);
  const workerData = [{}, { params: 7 }];
  expect(await poolOf('./marks.worker.mjs', { isolation, workerData }).run(0)).toEqual({ ...marks, params: 7 });
});

test.concurrent.for(['comlink', 'workerpool'])(
  'a file for %s fails in a process, with advice',
  async (name, { expect }) => {
    const pool = createPool(new URL(`./${name}.worker.mjs`, import.meta.url), { size: 1, isolation: 'process' });
    await expect(pool.run(1)).rejects.toThrow(/Comlink, workerpool.*export its functions/);
    await pool.terminate().catch(() => undefined);
  },
);

test.concurrent.for(['comlink', 'workerpool'])(
  'a file for %s reaches startTimeout in a thread',
  async (name, { expect }) => {
    const pool = createPool(new URL(`./${name}.worker.mjs`, import.meta.url), { size: 1, startTimeout: 500 });
    await expect(pool.run(1)).rejects.toThrow('(startTimeout)');
    await pool.terminate().catch(() => undefined);
  },
);
