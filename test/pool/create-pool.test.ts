import {
  type CreatePoolOptions,
  createPool,
  OptionError,
  type Outcome,
  type Pool,
  PoolClosedError,
  SpawnError,
  solveWith,
  TaskError,
} from 'rearguard';
import { from, NEVER } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { finish, pass, wait } from '../support/fake-time.js';
import { gate, sharedCells } from '../support/gate.js';
import { openInline } from '../support/inline-pool.js';
import { describeOnThreads } from '../support/isolation.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { FAIL_IF_INTERRUPTED } from '../support/pipes.js';
import {
  all,
  anyWorker,
  closed,
  expectConservation,
  expectEnd,
  latest,
  open,
  type TestTask,
  typedFixture,
  until,
  workersIn,
} from '../support/pools.js';
import { open as openVirtual } from '../support/scripted-pool.js';
import { outcomesOn, solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

describeOnThreads('createPool', () => {
  const open = (options = {}) => createPool(anyWorker, { size: 2, ...options });
  const echoes = (count: number): TestTask[] => Array.from({ length: count }, (_, value) => ({ do: 'echo', value }));

  it('onOutcome reports every task, and the stream continues after a failure', async () => {
    await using pool = openInline();
    const tasks: TestTask[] = [
      { do: 'echo', value: undefined },
      { do: 'throw', message: 'no' },
      { do: 'echo', value: 2 },
    ];
    const outcomes = (await all(outcomesOn(pool, tasks))).sort((a, b) => a.index - b.index) as Outcome<
      TestTask,
      unknown
    >[];
    expect(outcomes).toMatchObject([
      { status: 'done', value: undefined, task: tasks[0], index: 0, attempts: 1 },
      { status: 'failed', error: { name: 'TaskError' }, index: 1, attempts: 1 },
      { status: 'done', value: 2, index: 2, attempts: 1 },
    ]);
    for (const { waitTime, runTime, workerId } of outcomes) {
      expect(waitTime).toBeGreaterThanOrEqual(0);
      expect(runTime).toBeGreaterThanOrEqual(0);
      expect([1, 2]).toContain(workerId);
    }
  });

  it('an error in one stream does not affect the pool', async () => {
    await using pool = openInline();
    await expect(all(solveOn(pool, [{ do: 'throw', message: 'no' }, ...echoes(50)]))).rejects.toBeInstanceOf(TaskError);
    expect(await all(solveOn(pool, echoes(50)))).toHaveLength(50);
    expectConservation(latest(pool.status$));
  });

  it('solveWith is cold: each subscription is a separate stream', async () => {
    await using pool = openInline();
    const values$ = solveOn(pool, echoes(10));
    expect((await Promise.all([all(values$), all(values$)])).map((values) => values.length)).toEqual([10, 10]);
  });

  it('close() finishes accepted tasks, including those pulled from an infinite stream, and rejects new ones', async () => {
    const pool = open({ queueCapacity: 16 });
    let pulled = 0;
    const results: unknown[] = [];
    const stream = new Promise((resolve) => {
      solveOn(
        pool,
        function* () {
          for (;;) yield { do: 'echo', value: pulled++ };
        },
        FAIL_IF_INTERRUPTED,
      ).subscribe({ next: (value) => results.push(value), error: resolve, complete: () => resolve('complete') });
    });
    const call = pool.run({ do: 'later', value: 'accepted' });
    await pool.run({ do: 'echo', value: 0 });
    const closed = pool.close();
    await expect(pool.run({ do: 'echo', value: 1 })).rejects.toBeInstanceOf(PoolClosedError);
    await expect(all(solveOn(pool, echoes(1)))).rejects.toBeInstanceOf(PoolClosedError);
    expect(await call).toBe('accepted');
    // The scheduler had not ended, so the stream fails: partial results must not look complete.
    expect(await stream).toMatchObject({ name: 'PoolClosedError', pulled, done: pulled });
    await closed;
    expect(results).toHaveLength(pulled);
    await pool.close();
    expect(latest(pool.status$).phase).toBe('stopped');
    expect(latest(pool.quorum$).allStopped).toBe(true);
  });

  it('terminate() cancels running and queued tasks, with its reason', async () => {
    const pool = open();
    const held = gate();
    const calls = Array.from({ length: 4 }, () => pool.run({ do: 'untilAborted', gate: held.cells }));
    const stream = all(solveOn(pool, NEVER));
    await held.arrived(2);
    const reason = new Error('enough');
    const settled = Promise.allSettled([...calls, stream]);
    await pool.terminate(reason);
    expect(await settled).toEqual(Array(5).fill({ status: 'rejected', reason }));
    expectConservation(latest(pool.status$));
    expect(latest(pool.status$).cancelled).toBe(4);
  });

  it('cancels one call by its signal, whether it waits or runs', async () => {
    await using pool = open({ size: 1 });
    const held = gate();
    const running = new AbortController();
    const waiting = new AbortController();
    const calls = [
      pool.run({ do: 'untilAborted', gate: held.cells }, { signal: running.signal }),
      pool.run({ do: 'echo', value: 1 }, { signal: waiting.signal }),
      pool.run({ do: 'echo', value: 2 }),
      pool.run({ do: 'echo', value: 3 }, { signal: AbortSignal.abort('too late') }),
    ];
    const settled = Promise.allSettled(calls);
    await held.arrived(1);
    waiting.abort('not wanted');
    running.abort('long enough');
    expect(await settled).toEqual([
      { status: 'rejected', reason: 'long enough' },
      { status: 'rejected', reason: 'not wanted' },
      { status: 'fulfilled', value: 2 },
      { status: 'rejected', reason: 'too late' },
    ]);
  });

  it('cancels a stream by its signal', async () => {
    await using pool = openInline();
    const controller = new AbortController();
    const stream = all(solveOn(pool, NEVER, { signal: controller.signal }));
    controller.abort('no more');
    await expect(stream).rejects.toBe('no more');
    await expect(all(solveOn(pool, echoes(3), { signal: AbortSignal.abort('never') }))).rejects.toBe('never');
  });

  it('solveWith uses an existing pool or dedicated workers', async () => {
    await using pool = open({ size: 1 });
    expect(await all(from(echoes(20)).pipe(solveWith(pool)))).toHaveLength(20);
    expect(await all(from(echoes(20)).pipe(solveWith(anyWorker, { size: 1 })))).toHaveLength(20);
  });

  it('gives the solver the attempt, task id and worker', async () => {
    await using pool = open({ size: 1 });
    expect(await pool.run({ do: 'context' })).toEqual({
      attempt: 1,
      taskId: 0,
      workerId: 1,
      aborted: false,
      signalled: false,
    });
  });

  it('passes workerData to every worker', async () => {
    await using pool = open({ workerData: { answer: 42 } });
    expect(await pool.run({ do: 'data' })).toEqual({ answer: 42 });
  });

  it('close() does not wait for a solver that continues with a cancelled task', async () => {
    const pool = open({ size: 1, stopTimeout: 50 });
    const held = gate();
    const controller = new AbortController();
    const call = pool.run({ do: 'gate', gate: held.cells }, { signal: controller.signal });
    const rejected = expect(call).rejects.toBe('not wanted');
    await held.arrived(1);
    controller.abort('not wanted');
    await rejected;
    await pool.close();
    expect(latest(pool.quorum$).allStopped).toBe(true);
  });

  it('rejects for invalid options of a task, and rejects invalid options of solveWith at the call', async () => {
    await using pool = openInline({ size: 1 });
    await expect(pool.run({ do: 'echo', value: 1 }, { signl: undefined } as never)).rejects.toMatchObject({
      option: 'signl',
    });
    expect(() => solveWith(pool, { ordred: true } as never)).toThrow('unknown option');
  });
});

describeOnThreads('a call that finds a free worker, in virtual time', () => {
  beforeEach(() => void vi.useFakeTimers({ now: 0 }));
  afterEach(() => void vi.useRealTimers());

  /** The first call of a pool goes through its queue in any case, so it is made here. Later calls begin at 1 s. */
  async function openUsed(options: CreatePoolOptions) {
    const { pool, begun } = await openVirtual(options);
    const first = pool.run('first');
    await pass(1000);
    await first;
    return { pool, begun: () => begun().replace('first@0 ', '') };
  }

  it('starts at once, and only the calls behind it are ordered by priority', async () => {
    const { pool, begun } = await openUsed({ size: 1 });
    await finish(pool.run('a', { priority: -1 }), pool.run('b'), pool.run('c', { priority: 1 }));
    expect(begun()).toBe('a@1 c@2 b@3');
    await finish(pool.close());
  });

  it('is ordered by priority among the calls that one callback makes', async () => {
    const { pool, begun } = await openUsed({ size: 1 });
    const calls: Promise<string>[] = [];
    await finish(solveOn(pool, ['a']).forEach(() => void calls.push(pool.run('b'), pool.run('c', { priority: 1 }))));
    await finish(...calls, pool.close());
    expect(begun()).toBe('a@1 c@2 b@3');
  });

  it('waits while the pool is paused', async () => {
    const { pool, begun } = await openUsed({ size: 1 });
    pool.pause();
    await finish(
      pool.run('a'),
      wait(3000).then(() => pool.resume()),
    );
    expect(begun()).toBe('a@4');
    await finish(pool.close());
  });

  it('waits for the rate limit', async () => {
    const { pool, begun } = await openUsed({ size: 1, rate: { limit: 1, interval: 5000 } });
    await finish(pool.run('a'));
    expect(begun()).toBe('a@5');
    await finish(pool.close());
  });

  it('can be cancelled, time out and be retried, and is counted', async () => {
    const { pool } = await openUsed({ size: 3 });
    const controller = new AbortController();
    const ends = finish(
      pool.run('a', { signal: controller.signal }),
      pool.run('b+', { timeout: 1500 }),
      pool.run('c!', { retry: { count: 1 } }),
    );
    expect(latest(pool.status$)).toMatchObject({ queued: 0, inFlight: 3 });
    controller.abort('no longer needed');
    expect(await ends).toMatchObject(['no longer needed', { message: expect.stringContaining('1500') }, 'C!']);
    await finish(pool.close());
    expect(latest(pool.status$)).toMatchObject({ pulled: 4, inFlight: 0, done: 2, failed: 1, cancelled: 1 });
  });

  it('is finished by close()', async () => {
    const { pool } = await openUsed({ size: 1 });
    expect(await finish(pool.run('a'), pool.close())).toEqual(['A', undefined]);
  });

  it('does not go to a worker that resize() has retired', async () => {
    const { pool, begun } = await openUsed({ size: 2 });
    await finish(Promise.resolve(pool.resize(1)), pool.run('a'), pool.run('b'));
    expect(begun()).toBe('a@1 b@2');
    await finish(pool.close());
  });

  it('counts towards recycling', async () => {
    const { pool } = await openUsed({ size: 1, recycle: { maxTasks: 2 } });
    await finish(pool.run('a'));
    expect(workersIn(latest(pool.quorum$), 'idle')).toEqual([2]);
    await finish(pool.close());
  });

  it('shows in a quorum that is subscribed to while it runs', async () => {
    const { pool } = await openUsed({ size: 1 });
    const call = pool.run('a');
    const busy: number[][] = [];
    const watching = pool.quorum$.subscribe((quorum) => busy.push(workersIn(quorum, 'busy')));
    await finish(call);
    watching.unsubscribe();
    expect(busy).toEqual([[1], []]);
    await finish(pool.close());
  });
});

describe('broadcast', () => {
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

  describeOnThreads('on threads', () => {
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
});
