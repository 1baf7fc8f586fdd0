import { fromThread, pullFrom, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { exposeScheduler, transfer } from 'rearguard/worker';
import { concat, filter, from, NEVER, of, take } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { fakeTimeForEach, pass, passUntil, settle, wait } from '../support/fake-time.js';
import { collect } from '../support/pipes.js';
import { all, report } from '../support/pools.js';
import { warnings } from '../support/warnings.js';
import { FakeThread } from './fake-scheduler-thread.js';
import { record, watchRecordings } from './recording-sink.js';

fakeTimeForEach();
watchRecordings();

const tasksOf = (tasks: () => unknown) => passUntil(all(pullFrom(fromThread(exposeScheduler(tasks as () => [])))));

describe('the tasks of a scheduler thread', () => {
  it('may be any value', async () => {
    const values = [undefined, 0, '', false, null];
    expect(await tasksOf(() => values)).toEqual(values);
  });

  it('are transferred on request', async () => {
    const buffer = new ArrayBuffer(2 ** 17);
    const tasks = await tasksOf(() => [1, transfer({ buffer }, [buffer]), transfer(undefined, [])]);
    expect(tasks).toMatchObject([1, { buffer: { byteLength: 2 ** 17 } }, undefined]);
    expect(buffer.byteLength).toBe(0);
  });

  it.each<[string, () => unknown]>([
    ['a promise: use an async generator', async () => [1]],
    ['a string', () => 'abc'],
    ['undefined', () => undefined],
  ])('do not come from a function that returns %s', async (what, tasks) => {
    await expect(tasksOf(tasks)).rejects.toThrow(`it returned ${what}`);
  });

  it.each([
    ['an iterable', (tasks: unknown[]) => tasks],
    ['an Observable', (tasks: unknown[]) => concat(from(tasks), NEVER)],
  ])('abort the signal of %s if one cannot be cloned', async (_, produce) => {
    const aborted = vi.fn();
    const scheduler = exposeScheduler((_data, signal) => {
      signal.onabort = aborted;
      return produce([1, () => 2, 3]);
    });
    const run = workerPool({ scheduler: fromThread(scheduler), worker: inlineWorker(String), size: 1 });
    const { results, failure } = await passUntil(report(run));
    expect(results).toEqual(['1']);
    expect(failure?.error).toMatchObject({ cause: { name: 'DataCloneError' } });
    expect(aborted).toHaveBeenCalledOnce();
  });

  it.each([
    ['an iterable', () => [1]],
    ['an Observable', () => of(1)],
  ])('leave the signal of %s alone if they end by themselves', async (_, produce) => {
    const aborted = vi.fn();
    const scheduler = exposeScheduler((_data, signal) => {
      signal.onabort = aborted;
      return produce();
    });
    expect(await passUntil(all(pullFrom(fromThread(scheduler))))).toEqual([1]);
    expect(aborted).not.toHaveBeenCalled();
  });

  it('that were sent ahead reach a sink one call after the other, if it asks for more in each', () => {
    const thread = new FakeThread();
    const run = record(thread.open, { next: (_, recording) => recording.request(1) });
    const tasks = [...Array(20_000).keys()];
    thread.ready();
    thread.tasks(...tasks);
    thread.gone('exited with code 3');
    run.request(1);
    expect(run.breaches).toEqual([]);
    expect(run.values).toEqual(tasks);
    expect(run.error).toMatchObject({ message: 'the scheduler thread exited with code 3' });
  });
});

describe('a scheduler thread behind an operator', () => {
  /** Reads tasks of `bytes` each through a filter, into a worker that takes a second for each. */
  function filtered(bytes: number, count: number) {
    const facts = { read: 0 };
    const payload = new Uint8Array(bytes);
    const scheduler = exposeScheduler(function* () {
      while (facts.read < count) yield { id: facts.read++, payload };
    });
    const worker = inlineWorker(({ id }: { id: number }) => wait(1_000).then(() => id));
    const ids$ = pullFrom(fromThread(scheduler)).pipe(
      filter(() => true),
      solveWith(worker, { size: 1, queueCapacity: 1 }),
    );
    return { facts, ids$ };
  }

  it.each([
    ['256 small tasks', 1, 256],
    ['16 MiB of large tasks', 2 ** 21, 8],
  ])('is read ahead by a page of %s', async (_, bytes, page) => {
    const { facts, ids$ } = filtered(bytes, 300);
    collect(ids$.pipe(take(1)));
    await pass(999);
    expect(facts.read).toBe(page);
    await settle();
  });

  it.each([
    ['several pages', 2 ** 21, 20],
    ['tasks that are larger than a page', 2 ** 24 + 1, 3],
  ])('delivers %s in order', async (_, bytes, count) => {
    expect(await passUntil(all(filtered(bytes, count).ids$))).toEqual([...Array(count).keys()]);
  });
});

describe('the stop timer of a scheduler thread', () => {
  const STOP_TIMEOUT = 100;

  function opened() {
    const thread = new FakeThread();
    const run = record<number>((sink) => thread.open(sink, { stopTimeout: STOP_TIMEOUT }));
    return { thread, run, warned: warnings() };
  }

  async function expectTerminationAtTimeout(thread: FakeThread): Promise<void> {
    await pass(STOP_TIMEOUT - 1);
    expect(thread.terminations).not.toContain('now');
    await pass(1);
    expect(thread.terminations.at(-1)).toBe('now');
  }

  it('does not run while the scheduler is open', () => {
    const { thread, run } = opened();
    thread.ready();
    run.request(1);
    expect(vi.getTimerCount()).toBe(0);
  });

  it('terminates a scheduler that is not released in time, and warns', async () => {
    const { thread, run, warned } = opened();
    thread.ready();
    run.close();
    await expectTerminationAtTimeout(thread);
    expect(warned.map(([message]) => message)).toEqual([expect.stringContaining('(data, signal)')]);
  });

  it.each(['ended', 'released'] as const)('terminates a busy thread without a warning once it has %s', async (end) => {
    const { thread, run, warned } = opened();
    thread.ready();
    if (end === 'released') run.close();
    thread.says(end);
    await expectTerminationAtTimeout(thread);
    expect(warned).toEqual([]);
  });

  it('lets a thread load its file for that long, without a warning, and never starts its scheduler', async () => {
    const { thread, run, warned } = opened();
    run.request(1);
    run.close();
    expect(thread.terminations).toEqual([STOP_TIMEOUT]);
    thread.ready();
    await expectTerminationAtTimeout(thread);
    expect([thread.hasTask, thread.observed, warned]).toEqual([false, [], []]);
  });

  it.each([
    ['exits', undefined],
    ['crashes', 'exited with code 3'],
  ])('ends when the thread %s', (_, reason) => {
    const { thread, run } = opened();
    thread.ready();
    run.close();
    expect(vi.getTimerCount()).toBe(1);
    thread.gone(reason);
    expect([vi.getTimerCount(), thread.terminations]).toEqual([0, []]);
  });

  it('takes five seconds without a pool', async () => {
    const warned = warnings();
    const stuck = exposeScheduler(async function* () {
      yield 1;
      await new Promise(() => undefined);
    });
    collect(pullFrom(fromThread(stuck)).pipe(take(1)));
    await pass(4_999);
    expect(warned).toEqual([]);
    await pass(100);
    expect(warned).toHaveLength(1);
  });
});
