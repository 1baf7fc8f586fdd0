import { inspect } from 'node:util';
import { createPool, type PoolStatus, workerPool } from 'rearguard';
import { showProgress } from 'rearguard/terminal';
import { inlineWorker } from 'rearguard/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { fakeTimeForEach, inVirtualTime, pass, settled, wait } from '../support/fake-time.js';
import { gate } from '../support/gate.js';
import { all, open } from '../support/pools.js';
import { warnings } from '../support/warnings.js';

const runningIn = ({ workers }: PoolStatus) => workers.flatMap(({ running }) => running);
const worker = inlineWorker((ms: number) => wait(ms));
const named = inlineWorker({ resize: (ms: number) => wait(ms), hash: (ms: number) => wait(ms) });

it.each(['thread', 'process'] as const)(
  'lists the task that blocks a %s, but hides it from logs',
  async (isolation) => {
    const held = gate(isolation === 'process' ? isolation : undefined);
    const pool = open({ size: 1, isolation });
    onTestFinished(() => pool.terminate());
    await pool.run({ do: 'echo' });
    const task = { do: 'gate', gate: held.cells, value: 'secret' };
    const results = Promise.all([pool.run(task), pool.run({ do: 'echo' })]);
    await held.arrived(1);
    const { status } = pool;
    held.open();
    await results;
    expect(runningIn(status)).toEqual([{ index: 1, solver: undefined, attempt: 1, runTime: expect.any(Number) }]);
    expect(runningIn(status)[0]?.task).toBe(task);
    expect(status.workers.map((each) => 'pid' in each)).toEqual([isolation === 'process']);
    expect(JSON.stringify(status) + inspect(status, { depth: null })).not.toContain('secret');
    expect(runningIn(pool.status)).toEqual([]);
  },
);

it('does not know what runs without shared memory', () =>
  inVirtualTime(
    async () => {
      await using pool = createPool(worker, { size: 1 });
      void pool.run(100);
      await wait(50);
      expect(runningIn(pool.status)).toEqual([undefined]);
    },
    { hasSharedMemory: false },
  ));

describe('in virtual time', () => {
  fakeTimeForEach();

  it('lists an attempt that has timed out beside its retry', async () => {
    const pool = createPool(named, { size: 2, gracePeriod: 5_000, timeout: 100, retry: { count: 1, delay: 0 } });
    const call = pool.solver('hash').run(1_000);
    await pass(150);
    expect(runningIn(pool.status)).toEqual([
      { index: 0, solver: 'hash', attempt: 1, runTime: 150 },
      { index: 0, solver: 'hash', attempt: 2, runTime: expect.closeTo(50, -1) },
    ]);
    await settled(call, pool.close());
  });

  it('has the status of a workerPool before, during and after its run', async () => {
    const pool$ = workerPool({ worker, size: 1, concurrencyPerWorker: 2, scheduler: [500, 100, 500, 500] });
    expect(pool$.status).toMatchObject({ phase: 'new', closing: false, concurrency: 0, workers: [] });
    const results = all(pool$);
    await pass(300);
    expect(runningIn(pool$.status)).toMatchObject([{ index: 0 }, { index: 2 }]);
    expect(pool$.status).toMatchObject({ closing: false, concurrency: 2, waitTime: undefined, runTime: undefined });
    await settled(results);
    expect(pool$.status).toMatchObject({ phase: 'stopped', closing: false, done: 4, workers: [{ running: [] }] });
  });

  it('counts a running task towards the utilization of its worker', async () => {
    const pool = createPool(worker, { size: 1 });
    const calls = [pool.run(10), pool.run(20_000)];
    await pass(10_000);
    expect(pool.status.utilization).toBeCloseTo(1);
    await settled(...calls, pool.close());
  });

  it('emits every second while a task runs, and has no timer without a task or a subscriber', async () => {
    const pool = createPool(worker, { size: 1 });
    void pool.run(10_000);
    await pass(500);
    const timers = vi.getTimerCount();
    const times: unknown[] = [];
    const watching = pool.status$.subscribe((status) => times.push(runningIn(status)[0]?.runTime));
    await pass(2_500);
    watching.unsubscribe();
    expect(times).toEqual([500, 1_500, 2_500]);
    expect(vi.getTimerCount()).toBe(timers);
    pool.status$.subscribe();
    await pass(8_000);
    expect(vi.getTimerCount()).toBe(0);
    await settled(pool.close());
  });

  it.each([true, false])('shows the longest task after ten seconds (terminal: %s)', async (isTTY) => {
    vi.stubEnv('CI', undefined).stubEnv('TERM', 'xterm');
    onTestFinished(() => void vi.unstubAllEnvs());
    const pool = createPool(named, { size: 2 });
    const text = { pool: '', view: '' };
    showProgress(pool, { screen: { isTTY, columns: 80, write: (more) => (text.pool += more) } });
    showProgress(pool.solver('hash'), { screen: { write: (more) => (text.view += more) } });
    void pool.solver('resize').run(20_000);
    await pass(2_000);
    void pool.solver('hash').run(20_000);
    await pass(7_900);
    expect(text.pool).not.toContain('running for');
    await pass(7_000);
    expect(text.pool).toContain('task 0 (resize) running for 15s');
    expect(text.pool).not.toContain('hash');
    expect(text.view).toContain('task 0 (hash) running for 13s');
    await pass(10_000);
    await settled(pool.close());
  });

  it('names the longest task in the warning of a close() that waits', async () => {
    const warned = warnings();
    const pool = createPool(worker, { size: 1, stopTimeout: 2_500 });
    await settled(pool.run(1), pool.run(60_000), pool.close());
    expect(String(warned[0]?.[0])).toContain('tasks in workers (1), with task 1 running for 3s.');
  });
});

it('does not keep the process alive to report a running task', async () => {
  const timers = () => process.getActiveResourcesInfo().filter((type) => type === 'Timeout').length;
  const held = gate();
  await using pool = open({ size: 1 });
  void pool.run({ do: 'gate', gate: held.cells });
  await held.arrived(1);
  const before = timers();
  pool.status$.subscribe();
  held.open();
  expect(timers()).toBe(before);
});
