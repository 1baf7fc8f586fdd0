// How the other pools behave, as docs/start/moving-over says. These are not tests of rearguard, and some fail by chance.
//   npm run bench -- differences
import { once } from 'node:events';
import { setImmediate as turn } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import pLimit from 'p-limit';
import pMap from 'p-map';
import PQueue from 'p-queue';
import { Piscina } from 'piscina';
import { FixedThreadPool } from 'poolifier';
import { Tinypool } from 'tinypool';
import { describe, expect, onTestFinished, test } from 'vitest';
import workerpool from 'workerpool';
import { gate } from '../../test/support/gate.js';
import { threadsPool } from './threads-pool.mjs';

const file = (name: string): string => fileURLToPath(new URL(`${name}.mjs`, import.meta.url));
const DEEDS = file('../../test/fixtures/moving-over/deeds');

/** Calls `close` after the test. */
function closing<P>(pool: P, close: (pool: P) => unknown): P {
  onTestFinished(async () => {
    await close(pool);
  });
  return pool;
}

// Each pool has one worker.
const one = { minThreads: 1, maxThreads: 1 };
const piscina = (options?: { maxQueue: number }) =>
  closing(new Piscina({ filename: DEEDS, ...one, ...options }), (pool) => pool.destroy());
const tinypool = (options?: { maxQueue: number }) =>
  closing(new Tinypool({ filename: DEEDS, ...one, ...options }), (pool) => pool.destroy());
const workerpoolOf = (options?: { maxQueueSize: number }) =>
  closing(workerpool.pool(file('workerpool.worker'), { maxWorkers: 1, ...options }), (pool) => pool.terminate(true));

/** Whether a call is still open some turns after its worker has exited. */
async function isOpenAfter(exit: PromiseLike<unknown>, call: PromiseLike<unknown>): Promise<boolean> {
  let open = true;
  const settled = (): void => {
    open = false;
  };
  call.then(settled, settled);
  await exit;
  for (let turns = 0; turns < 10; turns++) await turn();
  return open;
}

describe('a task ends its worker', () => {
  const task = () => ({ do: 'exitOnce', runs: new Int32Array(new SharedArrayBuffer(4)) });

  test('piscina and workerpool reject the call', async () => {
    await expect(piscina().run(task())).rejects.toThrow('worker exited with code: 7');
    await expect(workerpoolOf().exec('deed', [task()])).rejects.toThrow('terminated Unexpectedly');
  });

  test('workerpool leaves the next call waiting', async () => {
    const pool = workerpoolOf();
    const lost = pool.exec('deed', [task()]);
    const next = pool.exec('deed', [{ do: 'thread' }]);
    await expect(lost).rejects.toThrow();
    expect(await isOpenAfter(turn(), next)).toBe(true);
    expect(pool.stats()).toMatchObject({ totalWorkers: 0, pendingTasks: 1 });
    await Promise.all([pool.exec('deed', [{ do: 'thread' }]), next]);
  });

  test('tinypool never settles the call', async () => {
    // Its `destroy` would never settle either.
    const tiny = new Tinypool({ filename: DEEDS, ...one });
    await tiny.run({ do: 'thread' });
    const exit = new Promise<void>((resolve) => tiny.threads[0]?.on('exit', () => resolve()));
    expect(await isOpenAfter(exit, tiny.run(task()))).toBe(true);
  });

  test('poolifier never settles the call, and rejects the next one until the worker is replaced', async () => {
    let exited = (): void => undefined;
    const poolifierExit = new Promise<void>((resolve) => {
      exited = resolve;
    });
    const fixed = new FixedThreadPool(1, file('poolifier.worker'), { exitHandler: exited });
    closing(fixed, (pool) => {
      // The promise of destroy() sometimes stays open although the threads have ended.
      const threads = pool.workerNodes.map(({ worker }) => worker);
      void pool.destroy();
      return Promise.all(threads.map((thread) => thread.terminate()));
    });
    // No worker ends in this test before the pool has heard from it.
    const first = await fixed.execute({ do: 'thread' });
    const next = poolifierExit.then(() => fixed.execute({ do: 'thread' })).catch((error: unknown) => error);
    expect(await isOpenAfter(poolifierExit, fixed.execute(task()))).toBe(true);
    expect(await next).toMatchObject({ message: expect.stringContaining('Worker node key chosen by') });
    await expect.poll(() => fixed.info.ready, { timeout: 60_000 }).toBe(true);
    expect(await fixed.execute({ do: 'thread' })).not.toBe(first);
  });

  test('threads.js never settles the call', async () => {
    const { worker, queue } = closing(threadsPool(), ({ pool }) => pool.terminate(true));
    expect(await isOpenAfter(once(worker, 'exit'), queue(task()))).toBe(true);
  });
});

test('the code of an error is kept by workerpool, its class by the others', async () => {
  const task = { do: 'fail' };
  const errorOf = (call: PromiseLike<unknown>) =>
    call.then(
      () => expect.unreachable(),
      (error: unknown) => error,
    );
  const code = { code: 'E_BROKEN' };

  const fromWorkerpool = await errorOf(workerpoolOf().exec('deed', [task]));
  expect(fromWorkerpool).not.toBeInstanceOf(TypeError);
  expect(fromWorkerpool).toMatchObject(code);

  for (const pool of [piscina(), tinypool()]) {
    const copy = await errorOf(pool.run(task));
    expect(copy).toBeInstanceOf(TypeError);
    expect(copy).not.toMatchObject(code);
  }
});

test('an aborted task costs piscina and tinypool the thread', async () => {
  const reason = new Error('nobody waits for it');
  const abort = async (pool: { run(task: object, options?: { signal: AbortSignal }): Promise<unknown> }) => {
    const before = await pool.run({ do: 'thread' });
    const call = new AbortController();
    const begun = gate();
    const task = { do: 'wait', begun: begun.cells };
    const waiting = pool.run(task, { signal: call.signal }).catch((error: unknown) => error);
    await begun.arrived(1);
    call.abort(reason);
    const error = await waiting;
    return { error, sameThread: (await pool.run({ do: 'thread' })) === before };
  };
  for (const pool of [piscina(), tinypool()])
    expect(await abort(pool)).toMatchObject({ error: { name: 'AbortError' }, sameThread: false });
});

test('p-limit reads the whole list at the start, p-map reads on when there is room', async () => {
  let read = 0;
  function* list() {
    for (read = 0; read < 1_000; ) yield { do: 'thread', n: read++ };
  }
  const readAtFirst = async (run: (first: () => void) => PromiseLike<unknown>) => {
    let atFirst: number | undefined;
    await run(() => {
      atFirst ??= read;
    });
    return atFirst;
  };
  expect(await readAtFirst((first) => pLimit(2).map(list(), () => turn().then(first)))).toBe(1_000);
  expect(await readAtFirst((first) => pMap(list(), () => turn().then(first), { concurrency: 2 }))).toBe(2);
});

test('after its timeout, a function of p-queue continues', async () => {
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  let finished = false;
  const call = new PQueue().add(() => released.then(() => (finished = true)), { timeout: 1 });
  await expect(call).rejects.toMatchObject({ name: 'TimeoutError' });
  release();
  await turn();
  expect(finished).toBe(true);
});

test('when one call runs and one waits, a limit of 1 refuses the third', async () => {
  const task = { do: 'thread' };
  const outcomes = (run: () => PromiseLike<unknown>) =>
    // `exec` of workerpool throws.
    Promise.allSettled([1, 2, 3].map(async () => run()));
  const refused = (reason: unknown) => [
    { status: 'fulfilled' },
    { status: 'fulfilled' },
    { status: 'rejected', reason },
  ];

  for (const pool of [piscina({ maxQueue: 1 }), tinypool({ maxQueue: 1 })])
    expect(await outcomes(() => pool.run(task))).toMatchObject(refused({ message: 'Task queue is at limit' }));
  const theirs = workerpoolOf({ maxQueueSize: 1 });
  expect(await outcomes(() => theirs.exec('deed', [task]))).toMatchObject(
    refused({ message: 'Max queue size of 1 reached' }),
  );
});

test('threads.js cancels only what waits, and never settles it', async () => {
  const { queue } = closing(threadsPool(), ({ pool }) => pool.terminate());
  const running = queue({ do: 'thread' });
  const waiting = queue({ do: 'thread' });
  running.cancel();
  waiting.cancel();
  expect(await isOpenAfter(running, waiting)).toBe(true);
});

test('the end: workerpool rejects what waits', async () => {
  const tasks = [{ do: 'thread' }, { do: 'thread' }];
  const pool = workerpoolOf();
  const calls = tasks.map((task) => pool.exec('deed', [task]));
  void pool.terminate();
  expect((await Promise.allSettled(calls)).map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
});
