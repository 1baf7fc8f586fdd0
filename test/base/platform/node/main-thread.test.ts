import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import process, { getActiveResourcesInfo } from 'node:process';
import { setTimeout as after, setImmediate as nextTurn } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { createPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { afterEach, describe, expect, it } from 'vitest';
import { background, clockOrigin, isDevelopment, now } from '#platform';
import { cpuQuota } from '../../../../src/base/platform/node/main.js';
import * as workerClock from '../../../../src/base/platform/node/worker.js';
import { read } from '../../../fixtures/shared-cells.mjs';
import { inVirtualTime, wait } from '../../../support/fake-time.js';
import { gate, sharedCells } from '../../../support/gate.js';
import { runInline } from '../../../support/inline-pool.js';
import { expectNothingLeftBehind } from '../../../support/leaks.js';
import { all, closed, echoes, open, runPool, until, workersIn } from '../../../support/pools.js';
import { solveOn } from '../../../support/solve-on.js';
import { holdTimeLimitsWhile } from '../../../support/time-limits.js';

describe('the platform', () => {
  const timers = (): number => getActiveResourcesInfo().filter((name) => name === 'Timeout').length;

  describe('the clock of this thread', () => {
    it('can be read from a thread that started later, even if the system time has changed', async () => {
      const tell = `
      const { parentPort } = require('node:worker_threads');
      parentPort.postMessage({ now: performance.now(), origin: Number(process.hrtime.bigint()) / 1e6 - performance.now() });`;
      const before = now();
      const [there] = await once(new Worker(tell, { eval: true }), 'message');
      const workerTime = there.now + (there.origin - clockOrigin());
      expect(workerTime).toBeGreaterThan(before - 1);
      expect(workerTime).toBeLessThan(now() + 1);
    });

    it('can be derived from the worker clock', () => {
      const before = now();
      const workerTime = workerClock.now() + (workerClock.clockOrigin() - clockOrigin());
      expect(workerTime).toBeGreaterThan(before - 1);
      expect(workerTime).toBeLessThan(now() + 1);
    });
  });

  describe('a timer in the background', () => {
    it('keeps no process alive', () => {
      const before = timers();
      const cancel = background(() => undefined, 60_000);
      expect(timers()).toBe(before);
      cancel();
    });

    it('fires, unless it is cancelled', async () => {
      const fired: string[] = [];
      background(() => fired.push('called off'), 0)();
      await new Promise<void>((resolve) => {
        background(() => {
          fired.push('fired');
          resolve();
        }, 1);
      });
      expect(fired).toEqual(['fired']);
    });
  });

  describe('development', () => {
    const { env } = process;
    afterEach(() => {
      process.env = env;
    });

    it.each([
      ['production', { NODE_ENV: 'production' }, false],
      ['test', { NODE_ENV: 'test' }, true],
      ['not set', {}, true],
      [
        'not allowed to be read',
        {
          get NODE_ENV(): string {
            throw new Error('NotCapable');
          },
        },
        true,
      ],
    ])('when NODE_ENV is %s', (_, given, expected) => {
      process.env = given;
      expect(isDevelopment()).toBe(expected);
    });
  });
});

describe('the CPU quota', () => {
  const files =
    (contents: Record<string, string>) =>
    (file: string): string | undefined =>
      contents[file.replace('/sys/fs/cgroup/', '')];

  it.each([
    ['no limit is set', { 'cpu.max': 'max 100000\n' }, undefined],
    ['there is no control group', {}, undefined],
    ['the limit is an integer', { 'cpu.max': '200000 100000\n' }, 2],
    ['the limit is a fraction', { 'cpu.max': '150000 100000\n' }, 2],
    ['the limit is less than one', { 'cpu.max': '50000 100000\n' }, 1],
    ['cgroup v1 has a limit', { 'cpu/cpu.cfs_quota_us': '300000\n', 'cpu/cpu.cfs_period_us': '100000\n' }, 3],
    ['cgroup v1 has no limit', { 'cpu/cpu.cfs_quota_us': '-1\n', 'cpu/cpu.cfs_period_us': '100000\n' }, undefined],
    ['the file is malformed', { 'cpu.max': 'nonsense' }, undefined],
  ])('when %s', (_, contents, expected) => {
    expect(cpuQuota(files(contents as Record<string, string>))).toBe(expected);
  });
});

describe('a blocked main thread', () => {
  expectNothingLeftBehind();

  /** Blocks the main thread, as a debugger, a long garbage collection or a busy program start does. */
  const blockMainThread = (ms: number): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

  it('does not time out a starting worker', async () => {
    const pool = open({ size: 2, startTimeout: 2_000 });
    const call = pool.run({ do: 'echo', value: 1 });
    blockMainThread(5_000);
    expect(await call).toBe(1);
    expect(await closed(pool)).toMatchObject({ done: 1, lostWorkers: 0 });
  });

  it('does not count as the time that a worker took to start', async () => {
    const held = gate();
    const createdAt = performance.now();
    const pool = open({ size: 1, stopTimeout: 60_000 });
    await until(pool.quorum$, ({ members }) => members.length > 0);
    blockMainThread(3_000);
    await pool.waitUntilReady();
    const startMs = performance.now() - createdAt;

    const reason = new Promise<string>((resolve) => pool.observe({ workerLost: (_, loss) => resolve(loss.reason) }));
    const controller = new AbortController();
    const call = pool.run({ do: 'gate', gate: held.cells }, { signal: controller.signal }).catch(() => undefined);
    await held.arrived(1);
    controller.abort();
    await Promise.all([call, pool.run({ do: 'echo', value: 1 })]);
    const graceMs = Number(/(\d+) ms/.exec(await reason)?.[1]);
    // The pool may miss the first second of a stall.
    expect(graceMs).toBeLessThan(startMs - 1_500);
    await pool.terminate();
  });

  it('does not time out a task that finishes in time', async () => {
    const held = gate();
    const pool = open({ size: 1 });
    const call = pool.run({ do: 'gate', gate: held.cells, value: 'done' }, { timeout: 1_400 });
    await held.arrived(1);
    held.open();
    blockMainThread(1_600);
    expect(await call).toBe('done');
    expect(await closed(pool)).toMatchObject({ done: 1, failed: 0, lostWorkers: 0 });
  });

  it('does not treat a worker with an unstarted task as stuck', async () => {
    const pool = open({ size: 1 });
    expect(await pool.run({ do: 'echo', value: 0 })).toBe(0);
    const call = pool.run({ do: 'echo', value: 1 }, { timeout: 1_400 });
    blockMainThread(1_600);
    expect(await call).toBe(1);
    expect(await closed(pool)).toMatchObject({ done: 2, failed: 0, lostWorkers: 0 });
  });

  it('keeps a worker whose cancelled task stops in time', async () => {
    const held = gate();
    const pool = open({ size: 1, gracePeriod: 1_000 });
    const call = expect(pool.run({ do: 'untilAborted', gate: held.cells }, { timeout: 20 })).rejects.toMatchObject({
      name: 'TaskTimeoutError',
    });
    await held.arrived(1);
    await call;
    blockMainThread(1_600);
    expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 1 });
    expect(await closed(pool)).toMatchObject({ done: 1, failed: 1, lostWorkers: 0 });
  });

  /** Options for workers whose teardown outlasts a stall of the main thread that is longer than `stopTimeout`. */
  function slowTeardown() {
    const teardown = gate();
    const stopTimeout = 1_000;
    let isStallOver = false;
    holdTimeLimitsWhile(() => isStallOver);
    async function stall(): Promise<void> {
      blockMainThread(stopTimeout + 100);
      // A timer that became due in the stall fires before this one, and acts two turns later.
      await after(1);
      for (let turns = 0; turns < 4; turns++) await nextTurn();
      isStallOver = true;
      teardown.open();
    }
    const log = sharedCells(2);
    const workerData = { log, teardown: { do: 'waitThen', gate: teardown.cells, next: { do: 'later' } } };
    return { options: { stopTimeout, workerData }, stall, teardowns: () => read(log, 1) };
  }

  it('does not forcibly terminate workers during teardown', async () => {
    const { options, stall, teardowns } = slowTeardown();
    const pool = open({ size: 2, ...options });
    await until(pool.quorum$, (quorum) => workersIn(quorum, 'idle').length === 2);
    const stopping = until(pool.quorum$, (quorum) => workersIn(quorum, 'stopping').length === 2);
    // `close()` rejects if a teardown is cut short.
    await Promise.all([pool.close(), stopping.then(stall)]);
    expect(teardowns()).toBe(2);
  });

  it('does not forcibly terminate a worker that is being recycled', async () => {
    const { options, stall, teardowns } = slowTeardown();
    const pool = open({ size: 1, recycle: { maxTasks: 1 }, ...options });
    expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
    await until(pool.quorum$, (quorum) => workersIn(quorum, 'stopping').includes(1));
    await stall();
    await until(pool.quorum$, ({ members }) => !members.some(({ id }) => id === 'worker-1'));
    expect(teardowns()).toBe(1);
    expect(await closed(pool)).toMatchObject({ done: 1, lostWorkers: 0 });
  });
});

describe('diagnostics channels', () => {
  expectNothingLeftBehind();

  type Message = Readonly<Record<string, unknown>>;
  const leaves: (() => void)[] = [];

  afterEach(() => {
    for (const leave of leaves.splice(0)) leave();
  });

  /** Returns a list that collects the messages of a channel from now on. */
  function messagesOn(name: string): Message[] {
    const messages: Message[] = [];
    const listener = (message: unknown): number => messages.push(message as Message);
    subscribe(`rearguard:${name}`, listener);
    leaves.push(() => unsubscribe(`rearguard:${name}`, listener));
    return messages;
  }

  it('report the start and the end of every task, with its running time', async () => {
    const starts = messagesOn('task:start');
    const ends = messagesOn('task:end');
    await runPool(echoes(50));
    expect(starts.map(({ index }) => index).sort((a, b) => Number(a) - Number(b))).toEqual([...Array(50).keys()]);
    expect(ends).toHaveLength(50);
    for (const message of [...starts, ...ends]) {
      expect(message).toMatchObject({ pool: 'any.worker.mjs', attempt: 1, task: { do: 'echo', value: message.index } });
      expect(message.workerId).toBeGreaterThan(0);
      expect(message).not.toHaveProperty('solver');
    }
    for (const { waitTime } of starts) expect(waitTime).toBeGreaterThanOrEqual(0);
    for (const { runTime } of ends) expect(runTime).toBeGreaterThanOrEqual(0);
  });

  it('report each attempt of a named solver, with its times and its error', () =>
    inVirtualTime(async () => {
      const [starts, ends] = [messagesOn('task:start'), messagesOn('task:end')];
      const [retries, failures] = [messagesOn('task:retry'), messagesOn('task:failed')];
      const worker = inlineWorker({
        async load(name: string, { attempt }) {
          await wait(100 * attempt);
          if (name === 'bad' || attempt === 1) throw new RangeError(`attempt ${attempt}`);
        },
      });
      await using pool = createPool(worker, { size: 1, retry: { count: 1, delay: 30 } });
      await pool.waitUntilReady();
      for (const name of ['flaky', 'bad']) {
        pool.pause();
        const call = pool.solver('load').run(name);
        await wait(50);
        pool.resume();
        await Promise.allSettled([call]);
      }
      const [flaky, bad] = ['flaky', 'bad'].map((task, index) => {
        const taskId = starts.find((message) => message.task === task)?.taskId;
        return { pool: 'rearguard', solver: 'load', taskId, index, task, workerId: 1 };
      });
      const error = (message: string) =>
        expect.objectContaining({ name: 'TaskError', cause: expect.objectContaining({ message }) });
      expect(flaky?.taskId).not.toBe(bad?.taskId);
      expect(starts).toEqual([
        { ...flaky, attempt: 1, waitTime: 50 },
        { ...flaky, attempt: 2, waitTime: 50 + 100 + 30 },
        { ...bad, attempt: 1, waitTime: 50 },
        { ...bad, attempt: 2, waitTime: 50 + 100 + 30 },
      ]);
      expect(retries).toEqual([
        { ...flaky, attempt: 1, runTime: 100, delay: 30, error: error('attempt 1') },
        { ...bad, attempt: 1, runTime: 100, delay: 30, error: error('attempt 1') },
      ]);
      expect(ends).toEqual([{ ...flaky, attempt: 2, runTime: 200 }]);
      expect(failures).toEqual([{ ...bad, attempt: 2, runTime: 200, error: error('attempt 2') }]);
    }));

  it('report a rerun after a worker crash as a retry', async () => {
    const [retries, failures, lost] = [messagesOn('task:retry'), messagesOn('task:failed'), messagesOn('worker:lost')];
    const pool = open({ size: 1 });
    await expect(pool.run({ do: 'uncaught', message: 'boom' }, { maxCrashes: 2 })).rejects.toThrow();
    await closed(pool);
    expect(retries).toMatchObject([{ workerId: 1, attempt: 1, delay: 0, error: { name: 'WorkerLostError' } }]);
    expect(failures).toMatchObject([{ workerId: 2, attempt: 2, error: { name: 'WorkerLostError' } }]);
    expect(lost).toMatchObject([1, 2].map((workerId) => ({ workerId, error: { message: 'boom' } })));
  });

  it('report tasks that are cancelled', async () => {
    const [starts, cancelled] = [messagesOn('task:start'), messagesOn('task:cancelled')];
    const controller = new AbortController();
    const worker = inlineWorker({ load: (name: string) => name === 'first' || controller.abort('not wanted') });
    await using pool = createPool(worker, { size: 1 });
    const load = (name: string) => pool.solver('load').run(name, { signal: controller.signal });
    await load('first');
    await expect(load('second')).rejects.toBe('not wanted');
    pool.pause();
    const waiting = new AbortController();
    const third = pool.solver('load').run('third', { signal: waiting.signal });
    waiting.abort('never started');
    await expect(third).rejects.toBe('never started');
    expect(cancelled).toEqual([
      { pool: 'rearguard', solver: 'load', taskId: starts[1]?.taskId, index: 1, task: 'second', reason: 'not wanted' },
      expect.objectContaining({ index: 2, task: 'third', reason: 'never started' }),
    ]);
  });

  it('report a run that fails', async () => {
    const phases = messagesOn('pool:phase');
    await runInline([{ do: 'throw' }], { size: 1 });
    expect(phases.at(-1)).toEqual({ pool: 'rearguard', phase: 'failed' });
  });

  it('report worker starts, crashes and stops, and the phases of the pool', async () => {
    const [ready, lost, stopped, phases] = [
      messagesOn('worker:ready'),
      messagesOn('worker:lost'),
      messagesOn('worker:stopped'),
      messagesOn('pool:phase'),
    ];
    const pool = open({ size: 1 });
    await expect(all(solveOn(pool, [{ do: 'exit', code: 3 }], { maxCrashes: 1 }))).rejects.toThrow();
    expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
    await closed(pool);
    expect(ready).toEqual([1, 2].map((workerId) => ({ pool: 'any.worker.mjs', workerId })));
    expect(lost).toMatchObject([{ pool: 'any.worker.mjs', workerId: 1, reason: 'exited with code 3', exitCode: 3 }]);
    expect(stopped).toEqual([{ pool: 'any.worker.mjs', workerId: 2 }]);
    expect(phases).toEqual(['running', 'draining', 'stopped'].map((phase) => ({ pool: 'any.worker.mjs', phase })));
  });
});
