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

it('an uncaught error arrives whole from a thread whose stack is too small to measure it', async () => {
  const pool = createPool(worker, { size: 1, maxCrashes: 1, resourceLimits: { stackSizeMb: 0.5 } });
  onTestFinished(() => pool.terminate().catch(() => undefined));
  const { cause } = await pool.run('listed').catch((error) => error);
  let levels = 0;
  for (let set = cause.last; set instanceof Set; [set] = set) levels++;
  expect(levels).toBe(700);
});

it('a capture callback can handle an uncaught error with a deep property', async () => {
  const pool = createPool(worker, { size: 1, maxCrashes: 1 });
  onTestFinished(() => pool.terminate().catch(() => undefined));
  expect(await pool.run('captured')).toBe('nested');
});

describe('an uncaught error in a thread from a factory', () => {
  /** Crashes the thread, and returns the errors that the factory's own listener has received. */
  async function heardByFactory(message: string): Promise<unknown[]> {
    const heard: unknown[] = [];
    const create = () => new Worker(worker).on('error', (error) => heard.push(error));
    const pool = createPool<string, string>(create, { size: 1, maxCrashes: 1 });
    onTestFinished(() => pool.terminate().catch(() => undefined));
    await expect(pool.run(message)).rejects.toMatchObject({ cause: { message } });
    return heard;
  }

  const DEEP = ['nested', 'wrapped', 'chained', 'chained in a vm', 'chained and rethrown', 'linked'];

  it.each(DEEP)('reaches only the pool if it is deeply %s', async (message) => {
    expect(await heardByFactory(message)).toEqual([]);
  });

  it('also reaches the factory if it is large and refers to itself, but is not deep', async () => {
    expect(await heardByFactory('spread')).toMatchObject([{ message: 'spread' }]);
  });

  it('also reaches the factory if its getters create countless objects', async () => {
    expect(await heardByFactory('branched')).toHaveLength(1);
  });

  it('also reaches the factory if it has 700 levels', async () => {
    expect(await heardByFactory('listed')).toMatchObject([{ message: 'listed' }]);
  });

  it('is reported without calling the getters that its copy leaves out', async () => {
    expect(await heardByFactory('connected')).toHaveLength(1);
  });

  it('also reaches the factory if a getter in it throws', async () => {
    expect(await heardByFactory('guarded')).toHaveLength(1);
  });
});
