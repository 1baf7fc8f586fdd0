import { createPool, OptionError, type Pool, PoolClosedError, SpawnError } from 'rearguard';
import { expect, it } from 'vitest';
import { gate, sharedCells } from '../support/gate.js';
import { describeOnThreads } from '../support/isolation.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { closed, expectEnd, open, type TestTask, typedFixture, until, workersIn } from '../support/pools.js';

expectNothingLeftBehind();

/** Returns the broadcasts that each worker has received. */
async function broadcastsOf(pool: Pool<TestTask, unknown>, workers: number): Promise<unknown[]> {
  const held = gate();
  await until(pool.quorum$, (quorum) => workersIn(quorum, 'idle').length === workers);
  const calls = Array.from({ length: workers }, () => pool.run({ do: 'observed', gate: held.cells }));
  await held.arrived(workers);
  held.open();
  return Promise.all(calls);
}

it('reaches every worker once, in order, whether it was ready by then or not', async () => {
  const pool = open();
  pool.broadcast('a');
  pool.broadcast('b');
  expect(await broadcastsOf(pool, 2)).toEqual([
    ['a', 'b'],
    ['a', 'b'],
  ]);
  pool.broadcast('c');
  expect(await broadcastsOf(pool, 2)).toEqual([
    ['a', 'b', 'c'],
    ['a', 'b', 'c'],
  ]);
  await closed(pool);
});

it('precedes tasks dispatched later, which wait for an asynchronous hook', async () => {
  const pool = open({ size: 1 });
  const held = gate();
  expect(await pool.run({ do: 'observed' })).toEqual([]);
  pool.broadcast({ opens: held.cells, says: 'slow' });
  pool.broadcast('fast');
  const call = pool.run({ do: 'observed' });
  await held.arrived(1);
  held.open();
  expect(await call).toEqual(['slow', 'fast']);
  await closed(pool);
});

it('is captured at the time of the call', async () => {
  const pool = open({ size: 1 });
  const message = { says: 'before' };
  pool.broadcast(message);
  message.says = 'after';
  expect(await pool.run({ do: 'observed' })).toEqual(['before']);
  await closed(pool);
});

it('replaces the worker and replays the message if a hook fails, without failing a task', async () => {
  const pool = open({ size: 1 });
  expect(await pool.run({ do: 'observed' })).toEqual([]);
  pool.broadcast({ fails: sharedCells(1), times: 1, says: 'at the second try' });
  const call = pool.run({ do: 'observed' });
  const context = pool.run({ do: 'context' });
  expect(await call).toEqual(['at the second try']);
  expect(await context).toMatchObject({ attempt: 1, workerId: 2 });
  expect(await closed(pool)).toMatchObject({ done: 3, failed: 0, retried: 0, lostWorkers: 1 });
});

it('is rejected at the call if it cannot be cloned, or comes too late', async () => {
  const pool = open({ size: 1 });
  expect(() => pool.broadcast(() => 'a function')).toThrow(OptionError);
  expect(await pool.run({ do: 'observed' })).toEqual([]);
  await closed(pool);
  expect(() => pool.broadcast('late')).toThrow(PoolClosedError);
});

describeOnThreads(() => {
  it('reaches workers that an elastic pool starts later', async () => {
    const pool = open({ size: { min: 0, max: 2 } });
    pool.broadcast('a');
    const held = gate();
    const calls = [1, 2].map(() => pool.run({ do: 'observed', gate: held.cells }));
    await held.arrived(2);
    held.open();
    expect(await Promise.all(calls)).toEqual([['a'], ['a']]);
    await closed(pool);
  });

  it('rejects calls if it fails everywhere, with the cause', async () => {
    const pool = open({ size: 1 });
    expect(await pool.run({ do: 'observed' })).toEqual([]);
    pool.broadcast({ fails: sharedCells(1), times: 1_000 });
    const error = await pool.run({ do: 'observed' }).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(SpawnError);
    expect(error).toMatchObject({
      message: expect.stringContaining('failed in onBroadcast'),
      cause: { message: 'the broadcast hook failed' },
    });
    await pool.close();
    expect(await expectEnd(pool)).toMatchObject({ phase: 'stopped', cancelled: 1 });
  });

  it('does not keep a pool from closing', async () => {
    const pool = open();
    const held = gate();
    pool.broadcast({ opens: held.cells, says: 'slow' });
    await held.arrived(2);
    const over = closed(pool);
    held.open();
    expect(await over).toMatchObject({ lostWorkers: 0 });
  });

  it('is ignored by workers without the hook', async () => {
    const pool = createPool(typedFixture<number, number>('plain.worker.mjs'), { size: 1 });
    pool.broadcast('who hears this');
    expect(await pool.run(20)).toBe(21);
    await pool.close();
  });
});
