// The Pool of rearguard/threads, with the real threads.js. This file does not share its process: it mentions `emitWarning`.
import { OptionError, PoolClosedError, QueueFullError, SpawnError, WorkerLostError } from 'rearguard';
import { BlobWorker, Pool, type PoolOptions, spawn, Thread, Transfer, Worker } from 'rearguard/threads';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { expectNothingLeftBehind } from '../../support/leaks.js';

expectNothingLeftBehind();

/** Like the `Worker` of a browser, without a thread. It answers each call with its first argument. */
class PageWorker extends EventTarget {
  isTerminated = false;
  constructor() {
    super();
    queueMicrotask(() => this.say({ type: 'init', exposed: { type: 'function' } }));
  }
  postMessage({ type, uid, args }: { type: string; uid: number; args: unknown[] }): void {
    if (type !== 'run' || args[0] === 'never') return;
    setImmediate(() => {
      this.say({ type: 'running', uid, resultType: 'promise' });
      this.say({ type: 'result', uid, complete: true, payload: args[0] });
    });
  }
  terminate(): void {
    this.isTerminated = true;
  }
  crash(): void {
    this.dispatchEvent(Object.assign(new Event('error'), { message: 'Uncaught Error: crash' }));
  }
  private say(data: unknown): void {
    this.dispatchEvent(new MessageEvent('message', { data }));
  }
}

// biome-ignore lint/suspicious/noExplicitAny: ES modules get no types from threads.js
type AnyThread = any;

const real = (options?: object): Promise<AnyThread> =>
  spawn(new Worker('../../fixtures/threads-pool/tasks.worker.cjs', options));

/** Creates a pool and records its events. Without `spawnWorker`, it uses fake workers instead of threads. */
function open(options: number | PoolOptions, spawnWorker?: () => Promise<AnyThread>) {
  const workers: PageWorker[] = [];
  const withoutThread = (): Promise<AnyThread> => spawn(workers[workers.push(new PageWorker()) - 1]);
  const pool = Pool(spawnWorker ?? withoutThread, options);
  const events: Pool.Event[] = [];
  pool.events().subscribe({ next: (event) => events.push(event), error: () => undefined });
  const next = (wanted: Pool.EventType) =>
    new Promise((resolve) =>
      pool
        .events()
        .filter(({ type }) => type === wanted)
        .subscribe(resolve),
    );
  const seen = (wanted: Pool.EventType) => events.filter(({ type }) => type === wanted);
  return { pool, workers, events, next, seen, [Symbol.asyncDispose]: () => pool.terminate(true) };
}

function latch() {
  let release!: () => void;
  const held = new Promise<void>((resolve) => {
    release = resolve;
  });
  return { held, release };
}

const errorOf = (task: PromiseLike<unknown>): PromiseLike<unknown> =>
  task.then(
    () => expect.fail('it has not failed'),
    (error) => error,
  );

const ignore = (): void => undefined;

const throwing = (error: Error) => (): never => {
  throw error;
};

function silenceWarnings() {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  return warn;
}

it('leaves no listener of threads.js for signals', () => {
  const listeners = [...process.listeners('SIGINT'), ...process.listeners('SIGTERM')];
  expect(listeners.join()).not.toContain('terminateWorkersAndMaster');
});

describe('as in threads.js', () => {
  it('emits the lifecycle events of a task, then completes', async () => {
    const { pool, workers, events, next } = open(2);
    expect(workers).toHaveLength(2);
    await next('initialized');
    const completed = pool.events().forEach(ignore);
    const error = new Error('no');
    expect(await pool.queue((echo) => echo('yes'))).toBe('yes');
    expect(await errorOf(pool.queue(throwing(error)))).toBe(error);
    await pool.terminate();
    await completed;
    expect(events).toStrictEqual([
      { type: Pool.EventType.initialized, size: 2 },
      { type: Pool.EventType.taskQueued, taskID: 1 },
      { type: Pool.EventType.taskStart, taskID: 1, workerID: 1 },
      { type: Pool.EventType.taskCompleted, taskID: 1, workerID: 1, returnValue: 'yes' },
      { type: Pool.EventType.taskQueueDrained },
      { type: Pool.EventType.taskQueued, taskID: 2 },
      { type: Pool.EventType.taskStart, taskID: 2, workerID: 1 },
      { type: Pool.EventType.taskFailed, taskID: 2, workerID: 1, error },
      { type: Pool.EventType.taskQueueDrained },
      { type: Pool.EventType.terminated, remainingQueue: [] },
    ]);
    expect(workers.map(({ isTerminated }) => isTerminated)).toEqual([true, true]);
  });

  it('works with new, and without options', async () => {
    const pool = new Pool<AnyThread>(() => spawn(new PageWorker()));
    expect(await pool.queue(() => 'no promise')).toBe('no promise');
    await pool.terminate();
  });

  it('calls a function only after queue has returned, and runs size × concurrency of them, in order', async () => {
    await using opened = open({ size: 1.5, concurrency: 2 });
    const { pool, next, seen } = opened;
    await next('initialized');
    const { held, release } = latch();
    for (let count = 0; count < 5; count++) pool.queue(() => held);
    expect(seen('taskStart')).toEqual([]);
    await next('taskStart');
    expect(seen('taskStart')).toMatchObject([1, 2, 1, 2].map((workerID, index) => ({ taskID: index + 1, workerID })));
    release();
    await pool.completed();
    expect(seen('taskCompleted')).toHaveLength(5);
  });

  it('rejects a task beyond maxQueuedJobs, even while its workers start, until one is cancelled', async () => {
    await using opened = open({ size: 1, maxQueuedJobs: 1 });
    const queue = () => opened.pool.queue(() => undefined);
    const [, waiting] = [queue(), queue()];
    expect(queue).toThrow(QueueFullError);
    expect(queue).toThrow(/^Maximum number of pool tasks queued/);
    waiting.cancel();
    await queue();
  });

  it('cancels a queued task, but not a running one', async () => {
    await using opened = open(1);
    const { pool, seen } = opened;
    const ran: number[] = [];
    const tasks = [1, 2, 3].map((id) => pool.queue(() => ran.push(id)));
    for (const index of [0, 1, 1]) tasks[index]?.cancel();
    expect(await pool.settled()).toEqual([]);
    expect(ran).toEqual([1, 3]);
    expect(seen('taskCanceled')).toEqual([{ type: 'taskCanceled', taskID: 2 }]);
    await expect(Promise.all(tasks)).rejects.toMatchObject({ name: 'AbortError' });
  });

  it('completed() rejects at the first failure, and settled() resolves with all failures', async () => {
    await using opened = open(1);
    const { pool } = opened;
    const [first, second] = [new Error('first'), new Error('second')];
    const { held, release } = latch();
    for (const task of [throwing(first), () => held, throwing(second)]) pool.queue(task);
    const settled = pool.settled();
    await expect(pool.completed()).rejects.toBe(first);
    release();
    expect(await settled).toEqual([first, second]);
  });

  it.each(['completed', 'settled'] as const)(
    '%s waits for future tasks, unless it may resolve immediately',
    async (how) => {
      await using opened = open(1);
      const { pool, seen } = opened;
      const later = pool[how]().then(() => seen('taskCompleted').length);
      await pool[how](true);
      pool.queue(async (echo) => void pool.queue(() => echo(1)));
      await pool[how](true);
      expect(seen('taskCompleted')).toHaveLength(2);
      expect(await later).toBe(2);
      const last = pool[how]();
      await pool.terminate();
      await Promise.all([last, pool[how]()]);
    },
  );

  it('keeps one thread for a function, with its state, errors, buffers and Observables', async () => {
    await using opened = open(2, real);
    const { pool, next } = opened;
    await next('initialized');
    const counts = [1, 2].map(() => pool.queue(async (worker) => [await worker.count(), await worker.count()]));
    expect((await Promise.all(counts)).flat()).toEqual([1, 2, 1, 2]);
    expect(await errorOf(pool.queue((worker) => worker.fail('no')))).toMatchObject({
      name: 'TypeError',
      message: 'no',
    });
    const buffer = new ArrayBuffer(8);
    expect(await pool.queue((worker) => worker.giveBack(Transfer(buffer)))).toHaveProperty('byteLength', 8);
    expect(buffer.byteLength).toBe(0);
    // These calls complete before anything subscribes to them.
    const late = await pool.queue(async (worker) => {
      const [values, sum] = [worker.values(), worker.add(1, 2)];
      await worker.fail('last').catch(() => undefined);
      const all: number[] = [];
      await values.forEach((value: number) => void all.push(value));
      return { sum: await sum, all };
    });
    expect(late).toEqual({ sum: 3, all: [1, 2, 3] });
    // An Observable that outlives its task needs no handler for errors: terminate does not fail it.
    await pool.queue((worker) => new Promise((resolve) => worker.endless().subscribe(resolve)));
    await pool.terminate();
  });
});

describe('terminate', () => {
  it('finishes queued tasks, and rejects new ones', async () => {
    const { pool, workers } = open(1);
    const tasks = [1, 2, 3].map((value) => pool.queue((echo) => echo(value)));
    const ended = pool.terminate();
    expect(() => pool.queue(() => 4)).toThrow('Cannot schedule pool tasks after terminate() has been called.');
    await Promise.all([ended, pool.terminate()]);
    expect(await Promise.all(tasks)).toEqual([1, 2, 3]);
    expect(workers[0]?.isTerminated).toBe(true);
  });

  it('rejects if a task fails in the meantime, and still stops the workers', async () => {
    const { pool, workers } = open(1);
    const error = new Error('late');
    pool.queue(throwing(error));
    await expect(pool.terminate()).rejects.toBe(error);
    expect(workers[0]?.isTerminated).toBe(true);
  });

  it('with force settles all tasks, their calls and all pending promises', async () => {
    const { pool, next, events } = open(1);
    let call!: PromiseLike<unknown>;
    const tasks = [1, 2].map(() => pool.queue((echo) => (call = errorOf(echo('never')))));
    await next('taskStart');
    const [completed, settled, gentle] = [errorOf(pool.completed()), pool.settled(), pool.terminate()];
    await pool.terminate(true);
    const closed = { name: 'PoolClosedError', message: 'Pool has been terminated before task was run.' };
    expect(await Promise.all([...tasks.map(errorOf), completed])).toMatchObject([closed, closed, closed]);
    expect(await settled).toHaveLength(2);
    expect(await call).toBeInstanceOf(PoolClosedError);
    expect(events.at(-1)).toEqual({ type: 'terminated', remainingQueue: [tasks[1]] });
    await gentle;
  });

  it('stops workers that are starting, including one that is created later', async () => {
    const { held, release } = latch();
    const late = latch();
    const worker = Object.assign(new PageWorker(), { terminate: late.release });
    const thread = await spawn(worker);
    let count = 0;
    await open(2, () => (count++ === 0 ? real() : held.then(() => thread))).pool.terminate();
    release();
    await late.held;
  });
});

describe('a crashed worker', () => {
  it('fails its task and is replaced, regardless of the cause', async () => {
    const limited = () => real({ resourceLimits: { maxOldGenerationSizeMb: 16 } });
    await using opened = open({ size: 1, name: 'sums' }, limited);
    const { pool, seen } = opened;
    const errors = pool.settled();
    pool.queue((worker) => worker.exit(3));
    pool.queue((worker) => worker.uncaught());
    pool.queue((worker) => worker.fillHeap());
    pool.queue((worker) => Promise.all([worker.never(), Thread.terminate(worker)]));
    expect(await pool.queue((worker) => worker.add(1, 2))).toBe(3);
    expect(await errors).toMatchObject([
      { message: 'worker 1 of the pool sums exited with code 3', exitCode: 3 },
      { reason: 'crashed with an uncaught error (RangeError: nobody asked)', cause: { name: 'RangeError' } },
      { reason: 'ran out of memory' },
      { reason: 'was terminated' },
    ]);
    for (const error of await errors) expect(error).toBeInstanceOf(WorkerLostError);
    expect(seen('taskStart')).toMatchObject([1, 2, 3, 4, 5].map((taskID) => ({ taskID, workerID: 1 })));
    expect(seen('initialized')).toHaveLength(1);
  });

  it('fails no task if it was idle, and its events complete', async () => {
    await using opened = open(1);
    const { pool, workers } = opened;
    const { ended } = await pool.queue((thread) => ({ ended: Thread.events(thread).forEach(ignore) }));
    const task = pool.queue((echo) => echo('after'));
    workers[0]?.crash();
    expect(await task).toBe('after');
    await ended;
  });

  it('fails pending and later calls, so that a function can queue its work again', async () => {
    await using opened = open(1);
    const { pool, workers } = opened;
    const task = pool.queue(async (echo) => {
      const [observed, unhandled] = [errorOf(echo('never')), echo('never')];
      workers[0]?.crash();
      const errors = [await observed, await errorOf(unhandled), await errorOf(echo('later'))];
      return [...errors, await pool.queue((other) => other('again'))];
    });
    const lost = expect.any(WorkerLostError);
    expect(await task).toEqual([lost, lost, lost, 'again']);
  });

  it('fails a task that waits for something else, after a second', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    await using opened = open(1);
    const { pool, workers, next, seen } = opened;
    const error = errorOf(pool.queue(() => latch().held));
    await next('taskStart');
    workers[0]?.crash();
    vi.advanceTimersByTime(999);
    expect(seen('taskFailed')).toEqual([]);
    vi.advanceTimersByTime(1);
    expect(await error).toBeInstanceOf(WorkerLostError);
  });
});

describe('a failed startup', () => {
  it('is retried, even if the worker is created after an await', async () => {
    const starts = [
      () => Promise.reject(new Error('not yet')),
      () => real({ workerData: 'throws' }),
      async () => ({ thread: await real() }),
    ];
    await using opened = open(1, () => Promise.resolve().then<AnyThread>(starts.shift()));
    expect(await opened.pool.queue(({ thread }) => thread.add(1, 2))).toBe(3);
  });

  it.each([
    ['has a syntax error', () => spawn(BlobWorker.fromText('}')), { name: 'SyntaxError' }],
    [
      'does not call expose',
      () => spawn(BlobWorker.fromText('')),
      { name: 'SpawnError', message: expect.stringContaining('does its file call expose?') },
    ],
    ['is not a thread', async () => 1, { name: 'OptionError', message: expect.stringContaining('spawn()') }],
  ])('fails everything if each worker %s', async (_, spawnWorker, expected) => {
    const { pool } = open(1, spawnWorker);
    const waiting = [pool.queue(() => 1), pool.completed(), pool.settled(), pool.events().forEach(ignore)];
    expect(await Promise.all(waiting.map(errorOf))).toMatchObject(waiting.map(() => expected));
    expect(() => pool.queue(() => 1)).toThrow(expect.objectContaining(expected));
    await expect(pool.completed(true)).rejects.toMatchObject(expected);
    await pool.terminate();
  });

  it('is not retried if no worker has called expose within the timeout of spawn', async () => {
    let starts = 0;
    const { pool } = open(2, () => {
      starts++;
      return spawn(Object.assign(new EventTarget(), { postMessage: ignore, terminate: ignore }), { timeout: 1 });
    });
    await expect(pool.completed()).rejects.toThrow('Make sure the worker calls expose()');
    await pool.terminate();
    expect(starts).toBeLessThanOrEqual(3);
  });

  it('throws immediately if the file is missing', () => {
    expect(() => Pool(() => spawn(new Worker('./missing.js')), 2)).toThrow('Cannot find module');
  });

  it('fails queued tasks while no worker can be replaced, then recovers', async () => {
    const warn = silenceWarnings();
    let isDown = false;
    let worker!: PageWorker;
    await using opened = open(1, async () => {
      if (isDown) throw new Error('down');
      worker = new PageWorker();
      return spawn(worker);
    });
    const { pool, next } = opened;
    await next('initialized');
    worker.crash();
    isDown = true;
    const errors = await Promise.all([1, 2].map(() => errorOf(pool.queue(() => 1))));
    expect(errors).toEqual([expect.any(SpawnError), expect.any(SpawnError)]);
    expect(warn).toHaveBeenCalledOnce();
    isDown = false;
    expect(await pool.queue((echo) => echo('healed'))).toBe('healed');
  });
});

it.each([
  [0, 'size must be a finite number above 0: got 0'],
  [{ concurrency: '2' }, 'concurrency must be a positive number: got "2"'],
  [{ maxQueuedJobs: -1 }, 'maxQueuedJobs must be a non-negative number: got -1'],
  [{ sizes: 2 }, 'did you mean "size"?'],
])('rejects the options %j', (options, message) => {
  const make = () => Pool(real, options as PoolOptions);
  expect(make).toThrow(OptionError);
  expect(make).toThrow(message);
});
