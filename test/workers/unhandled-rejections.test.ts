// A rejection that nothing awaits, or an uncaught file error, may stand for lost work, so it fails the pool at its end.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { createPool, type Pool, type PoolObservable, UnhandledRejectionError, workerPool } from 'rearguard';
import { describe, expect, it, onTestFinished } from 'vitest';
import { report, type TestTask, typedFixture, until } from '../support/pools.js';
import { temporaryFolder } from '../support/programs.js';
import { warnings } from '../support/warnings.js';

const worker = typedFixture<TestTask, unknown>('workers/forgets-await.worker.mjs');
const failingWrite = () => ({ do: 'write', path: join(temporaryFolder(), 'missing', 'report.txt') });
const lost = (count: number, { status$ }: Pick<Pool<TestTask, unknown>, 'status$'>) =>
  until(status$, ({ lostWorkers }) => lostWorkers === count);

function open(isolation?: 'thread' | 'process'): Pool<TestTask, unknown> {
  const pool = createPool(worker, { isolation, size: { min: 0, max: 1 } });
  onTestFinished(() => pool.terminate());
  return pool;
}

describe.each(['thread', 'process'] as const)('an unhandled rejection in a %s', (isolation) => {
  it('fails the job only after the later tasks have run', async () => {
    warnings();
    async function* scheduler() {
      yield failingWrite();
      await lost(1, job$);
      yield { do: 'echo', value: 'later' };
    }
    const job$: PoolObservable<unknown> = workerPool({ scheduler: scheduler(), worker, isolation, size: 1 });
    const { results, failure } = await report(job$);
    expect(results).toEqual(['written', 'later']);
    expect(failure?.error).toMatchObject({ name: 'UnhandledRejectionError', cause: { code: 'ENOENT' } });
  });

  it('fails the job if the last task has left it, and names the await instead of teardown', async () => {
    warnings();
    const { results, failure } = await report(workerPool({ scheduler: [failingWrite()], worker, isolation, size: 1 }));
    expect(results).toEqual(['written']);
    expect(failure?.error).toBeInstanceOf(UnhandledRejectionError);
    expect(String(failure?.error)).toMatch(/ENOENT.*missing await/);
    expect(String(failure?.error)).not.toMatch(/teardown/i);
  });

  it('warns while the pool is open, and makes close reject, even if its reason is a string', async () => {
    const warned = warnings();
    const pool = open(isolation);
    await pool.run({ do: 'reject', reason: 'not saved' });
    await lost(1, pool);
    expect(warned).toEqual([
      [
        expect.stringMatching(/will report an error when it ends.*not saved/),
        { type: 'RearguardWarning', code: 'REARGUARD_WORKER_CRASHED' },
      ],
    ]);
    await expect(pool.close()).rejects.toMatchObject({ name: 'UnhandledRejectionError', cause: 'not saved' });
  });
});

describe.each(['thread', 'process'] as const)('an uncaught error in a %s', (isolation) => {
  it.each([
    ['a file stream', 'stream', { code: 'ENOENT' }],
    ['a file callback that wraps it', 'writeAndWrap', { cause: { code: 'ENOENT' } }],
  ])('fails the job after the later tasks, if it is that of %s', async (_, action, cause) => {
    warnings();
    async function* scheduler() {
      yield { ...failingWrite(), do: action };
      await lost(1, job$);
      yield { do: 'echo', value: 'later' };
    }
    const job$: PoolObservable<unknown> = workerPool({ scheduler: scheduler(), worker, isolation, size: 1 });
    const { results, failure } = await report(job$);
    expect(results).toEqual(['written', 'later']);
    expect(failure?.error).toMatchObject({ name: 'UnhandledRejectionError', cause });
  });

  it("fails the job if it is that of the last task's file stream", async () => {
    warnings();
    const scheduler = [{ ...failingWrite(), do: 'stream' }];
    const { results, failure } = await report(workerPool({ scheduler, worker, isolation, size: 1 }));
    expect(results).toEqual(['written']);
    expect(failure?.error).toMatchObject({ name: 'UnhandledRejectionError', cause: { code: 'ENOENT' } });
  });

  it('only warns if it is that of an idle socket', async () => {
    const warned = warnings();
    await using server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const pool = open(isolation);
    const { port } = server.address() as AddressInfo;
    const [[socket]] = await Promise.all([once(server, 'connection'), pool.run({ do: 'connect', port })]);
    socket.resetAndDestroy();
    await lost(1, pool);
    await pool.close();
    expect(warned).toEqual([[expect.stringMatching(/No task has failed.*ECONNRESET/), expect.anything()]]);
  });
});

it('only the first of several unhandled rejections is reported', async () => {
  const warned = warnings();
  const pool = open();
  for (const count of [1, 2]) {
    await pool.run({ do: 'reject', reason: new Error(`write ${count}`) });
    await lost(count, pool);
  }
  await expect(pool.close()).rejects.toMatchObject({ cause: { message: 'write 1' } });
  expect(warned).toHaveLength(1);
});

describe('close does not reject', () => {
  it.each([
    ['an error', new Error('the client has left'), false],
    ['an error that the solver wraps', new Error('the client has left'), true],
    ['a string', 'the client has left', false],
  ])('if the reason is that of a cancelled call: %s', async (_, reason, wraps) => {
    warnings();
    const pool = open();
    const client = new AbortController();
    const options = { signal: client.signal, onProgress: () => client.abort(reason) };
    await expect(pool.run({ do: 'requestTwice', wraps }, options)).rejects.toBe(reason);
    await lost(1, pool);
    await pool.close();
  });

  it('if the reason is a timeout, and the retry succeeds', async () => {
    warnings();
    const pool = open();
    expect(await pool.run({ do: 'requestTwice' }, { timeout: 300, retry: 10 })).toBe('answered');
    await until(pool.status$, ({ lostWorkers }) => lostWorkers > 0);
    await pool.close();
  });

  it('if the reason is an AbortError of the solver', async () => {
    warnings();
    const pool = open();
    await pool.run({ do: 'abortOwnRequest' });
    await lost(1, pool);
    await pool.close();
  });

  it('if a task has failed with the rejection', async () => {
    const pool = open();
    const error = { name: 'WorkerLostError', cause: { message: 'no answer' } };
    await expect(pool.run({ do: 'rejectAndHang' }, { maxCrashes: 2 })).rejects.toMatchObject(error);
    await pool.close();
  });
});
