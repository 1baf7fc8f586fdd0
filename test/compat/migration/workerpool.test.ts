// Checks how Rearguard differs from workerpool, against the library itself.
import { fileURLToPath } from 'node:url';
import { createPool } from 'rearguard';
import { expect, onTestFinished, test } from 'vitest';
import workerpool from 'workerpool';

type Isolation = 'thread' | 'process';

function before(workerType: Isolation) {
  const file = fileURLToPath(new URL('./workerpool-calls.worker.mjs', import.meta.url));
  const pool = workerpool.pool(file, { maxWorkers: 1, workerType });
  const stop = async () => void (await pool.terminate());
  onTestFinished(stop);
  return { call: async (name: string, task: unknown) => pool.exec(name, [task]), stop };
}

function after(isolation: Isolation) {
  const pool = createPool(new URL('./calls.worker.mjs', import.meta.url), { size: 1, isolation });
  const stop = () => pool.close({ waiting: 'cancel' });
  onTestFinished(stop);
  return { call: (name: string, task: unknown) => pool.solver(name).run(task), stop };
}

test('the processes of workerpool send JSON, and those of rearguard send structured clones', async () => {
  const [old, ported] = [before('process'), after('process')];
  const date = new Date(0);
  expect(await old.call('echo', date)).toBe(date.toJSON());
  expect(await ported.call('echo', date)).toEqual(date);

  const withFunction = { n: 1, callback: () => 1 };
  expect(await old.call('echo', withFunction)).toEqual({ n: 1 });
  await expect(ported.call('echo', withFunction)).rejects.toMatchObject({
    name: 'TaskError',
    cause: expect.anything(),
  });
  expect(await ported.call('echo', JSON.parse(JSON.stringify(withFunction)))).toEqual({ n: 1 });
});

test.each([
  ['terminate() of workerpool', before],
  ["close({ waiting: 'cancel' })", after],
])('%s finishes the running task and rejects the queued one', async (_, open) => {
  const { call, stop } = open('thread');
  const cells = new Int32Array(new SharedArrayBuffer(8));
  const outcomes = Promise.allSettled([call('hold', cells), call('echo', 1)]);
  await expect.poll(() => Atomics.load(cells, 0)).toBe(1);
  const stopped = stop();
  Atomics.store(cells, 1, 1);
  Atomics.notify(cells, 1);
  await stopped;
  expect(await outcomes).toMatchObject([{ status: 'fulfilled' }, { status: 'rejected' }]);
});
