// Errors of hooks and uncaught errors travel in frames of their own, not with the outcomes of tasks.
import { Worker } from 'node:worker_threads';
import { createPool } from 'rearguard';
import { describe, expect, it, onTestFinished } from 'vitest';
import { typedFixture } from '../support/pools.js';

const worker = typedFixture<string, string>('workers/failing-outside-tasks.worker.mjs');

describe.each(['thread', 'process'] as const)('an error in a %s', (isolation) => {
  it.each(['setup', 'crash', 'teardown'])('arrives from %s without the memory around its Buffer', async (place) => {
    const pool = createPool(worker, { isolation, size: 1, maxCrashes: 1, workerData: place });
    onTestFinished(() => pool.terminate().catch(() => undefined));
    const { cause } = await pool
      .run(place)
      .then(() => pool.close())
      .catch((error) => error);
    expect(cause.message).toBe('refused');
    expect(Buffer.from(cause.bytes.buffer).toString()).toBe('own');
  });
});

it('reports an uncaught error with a nested property itself, ahead of Node', async () => {
  const emitted: unknown[] = [];
  const create = () => new Worker(worker).on('error', (error) => emitted.push(error));
  const pool = createPool<string, string>(create, { size: 1, maxCrashes: 1 });
  onTestFinished(() => pool.terminate().catch(() => undefined));
  await expect(pool.run('nest')).rejects.toMatchObject({ cause: { message: 'nested' } });
  expect(emitted).toEqual([]);
});
