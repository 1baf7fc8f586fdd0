import { type OpenPoolOptions, openPool, PoolClosedError, workerPool } from 'rearguard';
import { inlineBatchWorker, inlineWorker, type LinkFault } from 'rearguard/testing';
import type { BatchContext, SolveBatch } from 'rearguard/worker';
import { RetryAfterError } from 'rearguard/worker';
import { concat, NEVER, Subject } from 'rxjs';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { all, expectConservation, latest } from '../../support/mission.js';

const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const after = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const upper = (tasks: string[]) => tasks.map((task) => task.toUpperCase());
const isDigit = (task: string) => /\d/.test(task);
const endings: (() => Promise<void>)[] = [];

beforeEach(() => {
  vi.useFakeTimers({ now: 0, toFake: ['Date', 'setTimeout', 'setInterval', 'clearInterval'] });
});
afterEach(async () => {
  try {
    for (const end of endings.splice(0)) await end();
  } finally {
    vi.useRealTimers();
  }
});

/** Opens a pool whose windows take 10 ms. `begun` lists their tasks and when they began: `abc@0`. */
function batching(
  options: OpenPoolOptions<string> = {},
  solve: SolveBatch<string, string> = upper,
  faults: LinkFault[] = [],
) {
  const begun: string[] = [];
  const contexts: BatchContext<string>[] = [];
  const recorded: SolveBatch<string, string> = async (tasks, context) => {
    begun.push(`${tasks.join('')}@${Date.now()}`);
    contexts.push(context);
    await after(10);
    return solve(tasks, context);
  };
  const pool = openPool(inlineBatchWorker(recorded, {}, { faults }), {
    size: 1,
    window: { size: 3, withinMs: 100 },
    ...options,
  });
  endings.push(async () => {
    expectConservation(latest(pool.status$));
    await Promise.all([pool.terminate(), pass(100)]);
    expect(vi.getTimerCount()).toBe(0);
  });
  /** Resolves with the result, or with the name of the error. */
  const call = (...given: Parameters<typeof pool.run>) => pool.run(...given).catch((error: Error) => error.name);
  const calls = (tasks: string, each?: Parameters<typeof pool.run>[1]) =>
    Promise.all([...tasks].map((task) => call(task, each)));
  return { pool, begun, contexts, call, calls };
}

const finished = async <V>(work: Promise<V>): Promise<V> => (await Promise.all([work, pass(10_000)]))[0];

describe('a window', () => {
  test('goes when it is full, and at once at the end of its stream', async () => {
    const { pool, begun } = batching();
    expect(await finished(pool.map([...'abcdefg']))).toEqual([...'ABCDEFG']);
    expect(begun).toEqual(['abc@0', 'def@10', 'g@20']);
  });

  test('waits withinMs from its first task, and not once the pool is closed', async () => {
    const { pool, begun, call } = batching();
    for (const task of 'abc') {
      await pass(60);
      void call(task);
    }
    expect(pool.queued).toBe(1);
    await finished(pool.close());
    expect(begun).toEqual(['ab@160', 'c@180']);
  });

  test('grows while it waits for a worker', async () => {
    const { begun, call } = batching({ window: { size: 9, withinMs: 0 } });
    for (const task of 'abcd') await Promise.race([call(task), pass(2)]);
    await pass(20);
    expect(begun).toEqual(['a@0', 'bcd@10']);
  });

  test('fills from streams and calls, with tasks of one group', async () => {
    const { pool, begun, calls } = batching({ window: { size: 3, withinMs: 100, by: isDigit } });
    const sources = [new Subject<string>(), new Subject<string>()];
    const results = sources.map((source) => all(pool.solve(source)));
    await pass(0);
    for (const [at, task] of [...'ab1'].entries()) sources[at % 2]?.next(task);
    expect(await finished(calls('2c'))).toEqual(['2', 'C']);
    for (const source of sources) source.complete();
    expect(await Promise.all(results)).toEqual([['A', '1'], ['B']]);
    expect(begun).toEqual(['abc@0', '12@100']);
  });

  test('of a rare group does not starve behind full ones', async () => {
    const { begun, calls } = batching({ window: { size: 2, withinMs: 25, by: isDigit } });
    await finished(calls(`1${'a'.repeat(20)}`));
    expect(begun).toContain('1@30');
  });

  test('keeps ordered results in order, although groups overtake each other', async () => {
    const { pool, begun } = batching({ window: { size: 2, withinMs: 100, by: isDigit } });
    const results: string[] = [];
    const subscription = pool
      .solve(concat([...'1ab'], NEVER), { ordered: true })
      .subscribe((each) => results.push(each));
    await pass(110);
    subscription.unsubscribe();
    expect({ begun, results }).toEqual({ begun: ['ab@0', '1@100'], results: [...'1AB'] });
  });

  test.each([
    ['one task of a key', { key: isDigit }, ['a1@0', 'b2@10', 'c@20']],
    ['as many as perKey allows', { key: () => 0, perKey: { concurrency: 2 } }, ['ab@0', 'c1@10', '2@20']],
    ['urgent tasks first', { priority: (task: string) => Number(isDigit(task)) }, ['12a@0', 'bc@0']],
    ['one task of an id', { id: (task: string) => String(isDigit(task)) }, ['a1@0']],
  ])('holds %s', async (_what, options, expected) => {
    const { pool, begun } = batching({ size: 2 });
    expect(await finished(all(pool.solve([...'abc12'], options)))).toHaveLength(5);
    expect(begun).toEqual(expected);
  });

  test.each([
    ['one slot of a worker', { concurrency: 2 }, ['abc@0', 'def@0', 'g@10']],
    ['one worker of an elastic crew', { size: { min: 0, max: 2 } }, ['abc@0', 'def@0', 'g@10']],
    ['the rate of all its tasks', { rate: { limit: 4, perMs: 50 } }, ['abc@0', 'def@50', 'g@60']],
    ['no more tasks than its worker may run', { recycle: { afterTasks: 4 } }, ['abc@0', 'd@10', 'ef@20', 'g@30']],
  ])('takes %s', async (_what, options, expected) => {
    const { pool, begun } = batching(options);
    await finished(pool.map([...'abcdefg']));
    expect(begun).toEqual(expected);
  });

  test('gives child tasks to the stream of their parent, if that succeeds', async () => {
    const { pool } = batching({}, (tasks, { enqueue }) => {
      expect(() => enqueue('x', tasks.length)).toThrow(RangeError);
      for (const [at, task] of tasks.entries()) if (task.length === 1) enqueue(task + task, at);
      return tasks.map((task) => (task === 'c' ? new Error('bad') : task));
    });
    const streams = [...'abc'].map((task) => pool.map([task], { deadLetters: { next: () => undefined } }));
    expect(await finished(Promise.all(streams))).toEqual([['a', 'aa'], ['b', 'bb'], []]);
  });
});

describe('backpressure', () => {
  test('of a slow consumer reaches the scheduler, and leaves the windows full', async () => {
    const { pool, begun } = batching({ queueCapacity: 2, window: { size: 3, withinMs: 1 } });
    const results = pool.iterate([...'a'.repeat(60)], { resultCapacity: 6 });
    for (let taken = 1; taken <= 12; taken++) {
      await finished(results.next());
      const { pulled, done } = latest(pool.status$);
      expect(done - taken).toBeLessThanOrEqual(6);
      expect(pulled - done).toBe(2 + 2 * 3);
    }
    expect(begun.map((each) => each.split('@')[0])).toEqual(Array(6).fill('aaa'));
    await results.return?.();
  });

  test('leaves room for a large window in each worker', async () => {
    const { pool, contexts } = batching({ size: 2, window: { size: 1500, withinMs: 1_000 } });
    const results = all(pool.solve(concat([...'a'.repeat(3000)])));
    await pass(0);
    expect(contexts.map(({ taskIds }) => taskIds.length)).toEqual([1500, 1500]);
    await finished(results);
  });

  test('sends a window early if its scheduler has no credit left', async () => {
    const { pool, begun } = batching({ queueCapacity: 1, window: { size: 2, withinMs: 100, by: (task) => task } });
    await finished(pool.map([...'abcdefgh']));
    expect(begun.slice(0, 2)).toEqual(['a@0', 'b@10']);
  });
});

describe('a bad task fails alone', () => {
  test('if the solver throws, and only its own attempts count', async () => {
    const { begun, calls, contexts } = batching({}, (tasks) =>
      tasks.includes('b') ? Promise.reject(new Error()) : tasks,
    );
    const when = vi.fn(() => true);
    expect(await finished(calls('abc', { retry: { attempts: 2, delay: 50, when } }))).toEqual(['a', 'TaskError', 'c']);
    expect(begun).toEqual(['abc@0', 'abc@60', 'ab@70', 'a@80', 'b@90', 'c@100', 'b@150']);
    expect(contexts.map(({ attempts }) => attempts)).toEqual([[1, 1, 1], [1, 1, 1], [1, 1], [1], [1], [1], [2]]);
    expect(when).toHaveBeenCalledTimes(3 + 1);
  });

  test('if its result is an error, and nothing runs again', async () => {
    const { begun, calls } = batching({}, () => ['a', new Error(), 'c']);
    expect(await finished(calls('abc'))).toEqual(['a', 'TaskError', 'c']);
    expect(begun).toEqual(['abc@0']);
  });

  test('if it never ends', async () => {
    const { call } = batching({}, (tasks) => (tasks.includes('b') ? new Promise(() => undefined) : tasks));
    const results = Promise.all([call('a'), call('b', { timeout: 50 }), call('c', { timeout: 30 })]);
    expect(await finished(results)).toEqual(['a', 'TaskTimeoutError', 'c']);
  });

  test('if it cannot be cloned, or its result', async () => {
    const { call, calls } = batching({}, (tasks) => tasks.map((task) => (task === 'b' ? (upper as never) : task)));
    expect(await finished(Promise.all([call('a'), call(upper as never)]))).toEqual(['a', 'TaskError']);
    expect(await finished(calls('abc'))).toEqual(['a', 'TaskError', 'c']);
  });

  test('if by throws for its call', async () => {
    const { calls } = batching({ window: { size: 2, by: (task) => BigInt(task) } });
    expect(await finished(calls('1a'))).toEqual(['1', 'SyntaxError']);
  });
});

describe('a window that fails as a whole', () => {
  const rows = (count: number) => Array.from({ length: count }, (_, at) => String(at));
  const large = { window: { size: 200, withinMs: 100 } };
  /** A solver that throws these errors, one in each call, and then succeeds. */
  const throwing =
    (...errors: Error[]) =>
    (tasks: string[]) =>
      errors.length > 0 ? Promise.reject(errors.shift()) : tasks;

  test('is retried as it was, after the longest delay of its tasks', async () => {
    const { pool, begun } = batching({}, throwing(new Error(), new Error()));
    const delay = vi.fn((attempt: number) => 100 * attempt).mockReturnValueOnce(1);
    const results = pool.map([...'abcd'], {
      retry: { attempts: 3, delay },
      key: (task) => task === 'c' || task === 'd' || task,
    });
    expect(await finished(results)).toEqual([...'abcd']);
    expect(begun).toEqual(['abc@0', 'abc@110', 'abc@320', 'd@330']);
  });

  test('is retried after a timeout', async () => {
    let calls = 0;
    const { pool, begun } = batching({}, (tasks) => (calls++ === 0 ? after(15).then(() => tasks) : tasks));
    expect(await finished(pool.map([...'abc'], { timeout: 20, retry: 1 }))).toEqual([...'abc']);
    expect(begun).toEqual(['abc@0', 'abc@25']);
  });

  test('is retried only for the calls whose rule says so', async () => {
    const { begun, call, calls } = batching({}, throwing(new Error()));
    await finished(Promise.all([calls('ab', { retry: { attempts: 2, delay: 50 } }), call('c')]));
    expect(begun).toEqual(['abc@0', 'c@10', 'ab@60']);
  });

  test('is halved at once if when says no, and a half may still be retried', async () => {
    const { pool, begun } = batching({}, throwing(new TypeError(), new RangeError()));
    await finished(pool.map([...'abc'], { retry: { attempts: 2, when: (error) => error instanceof RangeError } }));
    expect(begun).toEqual(['abc@0', 'ab@10', 'ab@20', 'c@30']);
  });

  test('ends its stream if when throws', async () => {
    const { pool } = batching({}, throwing(new Error()));
    const when = () => BigInt('no') > 0;
    await expect(finished(pool.map([...'abc'], { retry: { attempts: 2, when } }))).rejects.toThrow(SyntaxError);
  });

  test.each(['0', '77', '199'])('gives up row %s in two calls for each halving', async (bad) => {
    const { pool, begun } = batching(large, (tasks) => (tasks.includes(bad) ? Promise.reject(new Error()) : tasks));
    const letters: unknown[] = [];
    const results = pool.map(rows(200), { deadLetters: ({ task, attempts }) => letters.push([task, attempts]) });
    expect(await finished(results)).toEqual(rows(200).filter((row) => row !== bad));
    expect(letters).toEqual([[bad, 1]]);
    expect(begun.length).toBeLessThanOrEqual(1 + 2 * 8);
  });

  test.each([
    ['slows down in an outage', (_: string) => Date.now() < 100, (calls: number) => calls < 70, 180],
    [
      'does not slow down for many bad rows',
      (row: string) => Number(row) % 4 === 0,
      (calls: number) => calls > 200,
      150,
    ],
  ])('%s', async (_what, isBad, isRight, leastDone) => {
    let calls = 0;
    const solve = (tasks: string[]) => {
      calls++;
      return tasks.some(isBad) ? Promise.reject(new Error()) : tasks;
    };
    const pool = openPool(inlineBatchWorker(solve), { size: 1, ...large });
    const results = pool.map(rows(200), { deadLetters: () => undefined });
    await pass(99);
    expect(calls).toSatisfy(isRight);
    expect((await finished(results)).length).toBeGreaterThanOrEqual(leastDone);
    await pool.close();
  });

  test('with RetryAfterError rests its stream, with the windows that wait', async () => {
    const { pool, begun, contexts } = batching({ size: 2 }, throwing(new RetryAfterError(500)));
    const source = new Subject<string>();
    const results = all(pool.solve(source));
    for (const task of 'abcd') source.next(task);
    await pass(200);
    source.complete();
    expect(await finished(results)).toEqual([...'abcd']);
    expect(begun).toEqual(['abc@0', 'abc@510', 'd@510']);
    expect(contexts[1]?.attempts).toEqual([1, 1, 1]);
  });
});

test('a RetryAfterError in place of a result rests the key of that task', async () => {
  const { pool, begun } = batching({}, (tasks) =>
    tasks.map((task) => (task === '1' && Date.now() < 100 ? new RetryAfterError(500) : task)),
  );
  await finished(pool.map([...'1a2b'], { key: isDigit }));
  expect(begun).toEqual(['1a@0', 'b@10', '1@510', '2@520']);
});

test('too few results fail all tasks of the window, which does not run again', async () => {
  const { pool, begun } = batching({}, () => ['a']);
  await expect(finished(pool.map([...'ab']))).rejects.toThrow(
    'array of length 2, one result for each task: got one of length 1',
  );
  expect(begun).toEqual(['ab@0']);
});

test('the window of a lost worker runs again as it was, then one by one', async () => {
  const faults = [1, 2].map(
    (worker): LinkFault => ({ worker, direction: 'to-worker', frame: worker + 1, do: 'crash' }),
  );
  const { pool, begun, calls } = batching({ window: { size: 3, withinMs: 0 } }, upper, faults);
  const first = calls('ab');
  await pass(1);
  const later = calls('c');
  for (let losses = 0; losses < 2; losses++) {
    pool.broadcast('the frame that crashes');
    await pass(1);
  }
  expect(await finished(Promise.all([first, later]))).toEqual([['A', 'B'], ['C']]);
  expect(begun.map((each) => each.split('@')[0])).toEqual(['ab', 'ab', 'a', 'b', 'c']);
});

describe('a cancelled task', () => {
  test('leaves a window that waits', async () => {
    const { begun, call, calls } = batching();
    const controller = new AbortController();
    const results = [call('a', { signal: controller.signal }), call('b')];
    await pass(1);
    controller.abort();
    expect(await finished(Promise.all([...results, calls('cd')]))).toEqual(['AbortError', 'B', ['C', 'D']]);
    expect(begun).toEqual(['bcd@1']);
  });

  test.each([
    ['b', false],
    ['AbortError', true],
  ])('aborts a running window only if it is the last: %s', async (result, isLast) => {
    const { pool, contexts, call } = batching({ stopTimeout: 4, window: { size: 2 } }, (tasks) => tasks);
    const [a, b] = [new AbortController(), new AbortController()];
    const results = Promise.all([call('a', { signal: a.signal }), call('b', { signal: b.signal })]);
    await pass(1);
    a.abort();
    await pass(7);
    if (isLast) b.abort();
    await pass(0);
    expect(contexts.map(({ aborted, signal }) => [aborted, signal.aborted])).toEqual([[isLast, isLast]]);
    expect(await finished(results)).toEqual(['AbortError', result]);
    expect(latest(pool.status$).lostWorkers).toBe(0);
  });
});

test('a pool that gives up takes back a window that has not begun, and cancels one that waits', async () => {
  const { pool, begun, calls } = batching({}, upper, [{ direction: 'to-worker', frame: 1, do: 'delay', ms: 5 }]);
  const results = calls('abcd');
  await pass(1);
  pool.core.giveUp({ why: 'a signal', cause: new PoolClosedError('a signal') });
  expect(await finished(results)).toEqual(Array(4).fill('PoolClosedError'));
  expect(begun).toEqual([]);
});

test('an idle pool keeps no timer of a window that became full', async () => {
  const pool = openPool(inlineBatchWorker(upper), { size: 2, window: { size: 3, withinMs: 60_000 } });
  const caller = async (task: string) => {
    for (let round = 0; round < 30; round++) await pool.run(task);
  };
  await Promise.all([...'abcdef'].map(caller));
  await Promise.all([...'ab'].map((task) => pool.run(task)).concat(pass(0).then(() => pool.run('c'))));
  expect(vi.getTimerCount()).toBe(0);
  await pool.close();
});

describe('refused is', () => {
  const rate = { limit: 2, perMs: 1 };
  test.each<[object, string]>([
    [{ window: undefined }, 'window is missing'],
    [{ worker: inlineWorker(upper) }, 'window must be left out, because the worker does not call exposeBatchSolver'],
    [{ window: { size: 0 } }, 'window.size must be a whole number from 1: got 0'],
    [{ rate }, 'window.size must be at most rate.limit, 2'],
    [{ recycle: { afterTasks: 1 } }, 'window.size must be at most recycle.afterTasks, 1'],
    [{ batch: 2 }, 'batch must be left out'],
    [{ transferTask: () => [] }, 'transferTask must be left out'],
    [{ affinity: isDigit }, 'affinity must be left out'],
    [{ key: isDigit, perKey: { rate } }, 'perKey.rate must be left out'],
    [{ solver: 'hash' }, 'solver must be left out'],
  ])('%j: %s', async (options, message) => {
    const run = async () =>
      all(workerPool({ scheduler: ['a'], worker: inlineBatchWorker(upper), window: { size: 3 }, ...options }));
    await expect(run()).rejects.toMatchObject({ name: 'OptionError', message: expect.stringContaining(message) });
  });

  test.each([{ transfer: [new ArrayBuffer(1)] }, { affinity: 1 }])('a call with %j', async (options) => {
    expect(await batching().call('a', options)).toBe('OptionError');
  });
});
