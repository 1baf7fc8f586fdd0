import { type DeadLetter, openPool, type QueuedTask, type QueuePolicy, TaskError, workerPool } from 'rearguard';
import { inlineBatchWorker, inlineWorker } from 'rearguard/testing';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { maxWait } from '../../../examples/policies/max-wait.js';
import type { QueueControl } from '../../../src/base/queue-policy.js';

const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const after = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
/** Solves each task in 100 ms. */
const slow = () => inlineWorker((task: string) => after(100).then(() => task.toUpperCase()));

beforeEach(() => {
  vi.useFakeTimers({ now: 0, toFake: ['Date', 'setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] });
});
afterEach(() => void vi.useRealTimers());

/** Runs a mission with one worker. Returns each outcome with its time, in units of 50 ms. */
async function outcomesOf(tasks: string, options: object): Promise<string[]> {
  const seen: string[] = [];
  const note = (what: unknown): void => void seen.push(`${what} ${Math.round(Date.now() / 50)}`);
  const deadLetters = { next: ({ task }: DeadLetter<string>) => note(`dropped ${task}`) };
  workerPool({ scheduler: [...tasks], worker: slow(), size: 1, batch: 1, deadLetters, ...options }).subscribe({
    next: note,
    error: note,
    complete: () => note('end'),
  });
  await pass(500);
  return seen;
}

describe('the example that drops a task that has waited too long', () => {
  const policies = [maxWait(150)];

  test.each([
    ['alone', {}],
    ['with keys', { key: () => 'same' }],
    ['with an affinity', { affinity: () => 'same' }],
    ['with priorities', { priority: () => 1 }],
    [
      'with windows',
      {
        batch: undefined,
        window: { size: 1 },
        worker: inlineBatchWorker((tasks: string[]) => after(100).then(() => tasks.map((task) => task.toUpperCase()))),
      },
    ],
  ])('drops it at its limit, and no task that has begun: %s', async (_, more) => {
    const seen = await outcomesOf('abcd', { policies, ...more });
    expect(seen).toEqual(['A 2', 'dropped c 3', 'dropped d 3', 'B 4', 'end 4']);
  });

  test('drops it at its limit while it waits for the rate', async () => {
    const rate = { limit: 1, perMs: 1000 };
    expect(await outcomesOf('ab', { policies, rate })).toEqual(['A 2', 'dropped b 3', 'end 3']);
  });

  test('leaves no timer behind', async () => {
    expect(await outcomesOf('ab', { policies: [maxWait(1e6)] })).toEqual(['A 2', 'B 4', 'end 4']);
    expect(vi.getTimerCount()).toBe(0);
  });

  test('rejects a call, and not the later one with the same id', async () => {
    const pool = openPool(slow(), { size: 1, policies });
    pool.pause();
    const first = pool.run('a', { id: 'same' }).catch((error) => error);
    await pass(100);
    const second = pool.run('a', { id: 'same' });
    await pass(100);
    const closed = pool.close();
    await pass(200);
    expect(await first).toBeInstanceOf(TaskError);
    expect(await first).toMatchObject({ task: 'a', cause: { message: 'it has waited for 150 ms' } });
    expect(await second).toBe('A');
    await closed;
  });

  test('does not empty an endless scheduler into a consumer that takes nothing', async () => {
    const pool = openPool(slow(), { size: 1, queueCapacity: 9, policies });
    let pulled = 0;
    function* tasks() {
      while (true) yield String(pulled++);
    }
    const outcomes = pool.outcomes(tasks(), { resultCapacity: 5 })[Symbol.asyncIterator]();
    const first = outcomes.next();
    await pass(2000);
    await first;
    const before = pulled;
    await pass(2000);
    expect(pulled).toBe(before);
    const ended = [outcomes.return?.(), pool.close()];
    await pass(200);
    await Promise.all(ended);
  });
});

describe('a policy', () => {
  test('hears once of each time that a task enters or leaves the queue', async () => {
    const heard: string[] = [];
    const policy = (): QueuePolicy => ({
      queued: ({ value, attempts }) => heard.push(`+${value}${attempts}`),
      left: ({ value }) => heard.push(`-${value}`),
    });
    const worker = inlineWorker((task: string, { attempt }) => (attempt === 1 ? Promise.reject(task) : task));
    await outcomesOf('a', { worker, policies: [policy], retry: { attempts: 2 } });
    expect(heard).toEqual(['+a0', '-a', '+a1', '-a']);
  });

  test('cannot fail a task outside of review', async () => {
    let control: QueueControl | undefined;
    const tasks: QueuedTask[] = [];
    const policy = (): QueuePolicy => ({
      queued: (task) => tasks.push(task),
      review(queue) {
        control = queue;
        return undefined;
      },
    });
    const late = after(50).then(() => control?.fail(tasks[1] as QueuedTask, 'no'));
    expect(await outcomesOf('ab', { policies: [policy] })).toEqual(['A 2', 'B 4', 'end 4']);
    expect(await late).toBe(false);
  });

  test.each(['queued', 'left', 'review'])('fails the pool if %s throws', async (method) => {
    const policy = () => ({
      [method]: () => {
        throw new Error('broken');
      },
    });
    const seen = await outcomesOf('ab', { policies: [policy] });
    expect(seen).toEqual([expect.stringContaining('Error: broken')]);
  });
});

test('no task waits in a worker, where a policy could not see it', async () => {
  const outcomes = await outcomesOf('abcd', { batch: 4, policies: [maxWait(150)] });
  expect(outcomes).toEqual(['A 2', 'dropped c 3', 'dropped d 3', 'B 4', 'end 4']);
});

test.each(['close', 'pause', 'resume', 'terminate'] as const)('a review may call %s', async (method) => {
  let reviews = 0;
  const review = () => void (++reviews < 100 && pool[method]());
  const pool = openPool(slow(), { size: 1, policies: [() => ({ review })] });
  const call = pool.run('a').catch(() => undefined);
  await pass(1000);
  expect(reviews).toBeLessThan(10);
  await Promise.all([pool.terminate(), call, pass(1000)]);
});

test('a call rejects if the first review throws', async () => {
  const pool = openPool(slow(), { size: 1, policies: [() => ({ review: () => JSON.parse('') })] });
  await expect(pool.run('a')).rejects.toThrow(SyntaxError);
  await Promise.all([pool.terminate(), pass(1000)]);
});

test.each([maxWait, async () => ({}), () => undefined])('a function that makes no policy is refused: %#', (make) => {
  expect(() => openPool(slow(), { policies: [make as never] })).toThrow('policies must be functions that each return');
  expect(vi.getTimerCount()).toBe(0);
});
