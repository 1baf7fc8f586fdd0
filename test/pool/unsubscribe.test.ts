import { type PoolObservable, type WorkerPoolOptions, workerPool } from 'rearguard';
import { expect, it } from 'vitest';
import { gate, sharedCells, valuesOf } from '../support/gate.js';
import { describeOnThreads, isolation } from '../support/isolation.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { anyWorker, echoes, expectEnd, latest, open, type TestTask, until, workersIn } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

let returned = 0;

function* endless(task: (n: number) => TestTask = (value) => ({ do: 'echo', value })): Generator<TestTask> {
  try {
    for (let n = 0; ; n++) yield task(n);
  } finally {
    returned++;
  }
}

function start(options: Partial<WorkerPoolOptions<TestTask, unknown>> = {}) {
  returned = 0;
  const scheduler = () => endless();
  const all = { scheduler, worker: anyWorker, size: 2, isolation: isolation(), queueCapacity: 8, ...options };
  const pool$: PoolObservable<unknown> = workerPool<TestTask, unknown>(all);
  const observed: unknown[] = [];
  const subscription = pool$.subscribe({
    next: (value) => observed.push(value),
    error: (error) => observed.push(error),
    complete: () => observed.push('complete'),
  });
  /** Unsubscribes and checks that no more notifications come. */
  const leave = async (phases = ['stopped']) => {
    const before = observed.length;
    subscription.unsubscribe();
    const status = await expectEnd(pool$);
    expect(observed).toHaveLength(before);
    expect(phases).toContain(status.phase);
    return status;
  };
  return { pool$, leave };
}

it('unsubscribes before any worker is ready', async () => {
  const { pool$, leave } = start();
  expect(workersIn(latest(pool$.quorum$), 'starting')).toHaveLength(2);
  expect(await leave()).toMatchObject({ done: 0, lostWorkers: 0 });
  expect(returned).toBe(1);
});

it('unsubscribes while one worker is still in its setup', async () => {
  const held = gate();
  const counter = sharedCells(1);
  const setups = { 1: { do: 'never', gate: held.cells } };
  const { leave } = start({ stopTimeout: 50, workerData: { counter, setups } });
  await held.arrived(1);
  expect(await leave()).toMatchObject({ lostWorkers: 0 });
  expect(returned).toBe(1);
});

it.each([
  ['that cancel cooperatively', 'untilAborted', 5_000],
  ['that only poll context.aborted', 'spinUntilAborted', 5_000],
  ['that ignore their signal', 'never', 50],
  ['that block their thread', 'spin', 50],
])('unsubscribes during tasks %s', async (_, action, stopTimeout) => {
  const held = gate();
  const log = sharedCells(2);
  const { leave } = start({
    scheduler: () => endless(() => ({ do: action, gate: held.cells })),
    stopTimeout,
    workerData: { log },
  });
  await held.arrived(2);
  expect(await leave()).toMatchObject({ pulled: 10, done: 0, cancelled: 10, lostWorkers: 0 });
  expect(returned).toBe(1);
  // Workers that stop in time run their teardown.
  expect(valuesOf(log, 2)).toEqual([2, stopTimeout === 50 ? 0 : 2]);
});

it('unsubscribes while results arrive', async () => {
  const { pool$, leave } = start();
  await until(pool$.status$, ({ done }) => done > 0);
  await leave();
  expect(returned).toBe(1);
});

it.each([
  ['that finish', 'gate', 5_000],
  ['that hang', 'never', 1_000],
])('unsubscribes during teardown hooks %s', async (_, action, stopTimeout) => {
  const held = gate();
  const workerData = { teardown: { do: action, gate: held.cells } };
  const { pool$, leave } = start({ scheduler: echoes(6), stopTimeout, workerData });
  await until(pool$.quorum$, (quorum) => workersIn(quorum, 'stopping').length === 2);
  await held.arrived(2);
  const left = leave();
  held.open();
  expect(await left).toMatchObject({ done: 6, cancelled: 0, lostWorkers: 0 });
});

describeOnThreads(() => {
  it('unsubscribes while a task waits for its retry', async () => {
    const { pool$, leave } = start({
      scheduler: () => endless(() => ({ do: 'throw', message: 'no' })),
      retry: { count: 1, delay: 3_600_000 },
    });
    await until(pool$.status$, ({ waitingRetry }) => waitingRetry === 10);
    expect(await leave()).toMatchObject({ pulled: 10, cancelled: 10, retried: 10 });
    expect(returned).toBe(1);
  });

  it('unsubscribes while the pool is draining', async () => {
    const held = gate();
    const { pool$, leave } = start({ scheduler: () => endless(() => ({ do: 'untilAborted', gate: held.cells })) });
    await held.arrived(2);
    pool$.drain();
    expect(latest(pool$.status$).phase).toBe('draining');
    expect(returned).toBe(1);
    expect(await leave()).toMatchObject({ cancelled: 10 });
    expect(returned).toBe(1);
  });

  it('unsubscribes from one stream of a pool without affecting the others', async () => {
    const pool = open();
    const held = gate();
    const calls = Array.from({ length: 30 }, (_, value) => pool.run({ do: 'later', value }));
    const subscription = solveOn(
      pool,
      endless(() => ({ do: 'untilAborted', gate: held.cells })),
    ).subscribe();
    await held.arrived(1);
    subscription.unsubscribe();
    expect(await Promise.all(calls)).toEqual([...calls.keys()]);
    await pool.close();
    expect(await expectEnd(pool)).toMatchObject({ done: 30, lostWorkers: 0 });
  });

  it('unsubscribes while a worker is being replaced', async () => {
    const { pool$, leave } = start({
      scheduler: () => endless(() => ({ do: 'exit', code: 1 })),
      maxCrashes: 1_000,
    });
    await until(pool$.status$, ({ lostWorkers }) => lostWorkers > 0);
    // A worker may still be lost to a task that had started before the worker was told to stop.
    await leave(['stopped', 'failed']);
    expect(returned).toBe(1);
  });
});
