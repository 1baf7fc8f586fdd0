import { createPool, type DeadLetter, type SolveOptions, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import * as rx from 'rxjs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { all, expectConservation, latest } from '../support/pools.js';
import { finish } from '../support/virtual-pool.js';

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

/** A task is the number of attempts that fail. */
const worker = inlineWorker((failures: number, { attempt }) =>
  attempt > failures ? attempt : Promise.reject(`failure ${attempt}`),
);

async function solve(scheduler: number[], retry: SolveOptions<number, number>['retry']) {
  const letters: DeadLetter<number>[] = [];
  const pool$ = workerPool({ scheduler, worker, size: 1, retry, deadLetters: (letter) => letters.push(letter) });
  const [results] = await finish(all(pool$));
  expectConservation(latest(pool$.status$));
  return { results, letters };
}

it.each<[string, rx.RetryConfig]>([
  ['no count', {}],
  ['a count of 0', { count: 0 }],
  ['too few retries', { count: 2, delay: 1_000 }],
  ['just enough retries', { count: 3, delay: 1_000 }],
  ['resetOnSuccess', { count: 2, resetOnSuccess: true }],
  ['a timer', { delay: (_error, retryCount) => rx.timer(1_000 * retryCount) }],
  ['an endless notifier', { count: 2, delay: () => rx.interval(1_000) }],
  ['a synchronous notifier', { delay: () => rx.range(Infinity) }],
  ['a promise', { delay: () => new Promise((resolve) => setTimeout(resolve, 1_000)) }],
  ['a rejected promise', { delay: (error) => Promise.reject(`gave up after ${error}`) }],
  ['a rethrown error', { delay: (error, retryCount) => (retryCount < 2 ? [0] : rx.throwError(() => error)) }],
])('ends like the retry of RxJS, given %s', async (_, retry) => {
  const withTime = (outcome: unknown) => [outcome, Math.round(Date.now() / 1_000)];
  let attempt = 0;
  const source$ = rx.defer(() => (++attempt > 3 ? [attempt] : Promise.reject(`failure ${attempt}`)));
  const pool = createPool(worker, { size: 1 });
  const [actual, expected] = await finish(
    pool.run(3, { retry }).then(withTime, ({ cause }) => withTime(cause)),
    rx.firstValueFrom(source$.pipe(rx.retry(retry))).then(withTime, withTime),
    pool.close(),
  );
  expect(actual).toEqual(expected);
});

it.each([
  [false, [1, 2, 3], [1, 2]],
  [true, [1, 2, 3, 4], [1, 1, 1, 1, 2]],
])('counts the retries of a streaming task (resetOnSuccess: %s)', async (resetOnSuccess, results, retryCounts) => {
  // Each of the first four attempts gets one result further. Later attempts only repeat these results.
  const streaming = inlineWorker(function* (last: number, { attempt }) {
    for (let n = 1; n <= Math.min(attempt, last); n++) yield n;
    throw new Error('disconnected');
  });
  const delay = vi.fn((_error: unknown, _retryCount: number) => rx.timer(10));
  const retry: rx.RetryConfig = { count: 2, delay, resetOnSuccess };
  const pool$ = workerPool({ scheduler: [4], worker: streaming, size: 1, retry, deadLetters: rx.noop });
  expect(await finish(all(pool$))).toEqual([results]);
  expect(delay.mock.calls.map(([, retryCount]) => retryCount)).toEqual(retryCounts);
});

const stopRetrying = (): never => {
  throw 'gave up';
};

it.each([
  ['throws', stopRetrying, 'gave up'],
  ['errors later', () => rx.timer(10).pipe(rx.map(stopRetrying)), 'gave up'],
  ['completes', () => rx.EMPTY, 'failure 1'],
  ['completes later', () => rx.timer(10).pipe(rx.ignoreElements()), 'failure 1'],
])('a delay that %s fails only its own task', async (_, delay, cause) => {
  expect(await solve([1, 0], { delay })).toMatchObject({
    results: [1],
    letters: [{ task: 1, attempts: 1, error: { name: 'TaskError', attempts: 1, cause } }],
  });
});

it.each(['signal', 'terminate'])('%s unsubscribes from the notifier', async (how) => {
  const notifier$ = new rx.Subject<void>();
  const controller = new AbortController();
  const pool = createPool(worker, { size: 1 });
  const call = pool.run(1, { retry: { delay: () => notifier$ }, signal: controller.signal });
  await vi.advanceTimersByTimeAsync(1_000);
  expect([notifier$.observed, latest(pool.status$).waitingRetry]).toEqual([true, 1]);
  if (how === 'signal') controller.abort('stop');
  const [reason] = await finish(call, how === 'signal' ? pool.close() : pool.terminate('stop'));
  expect([reason, notifier$.observed]).toEqual(['stop', false]);
});

it('keeps only the last 100 failures of a task', async () => {
  const { letters } = await solve([Infinity], 101);
  expect(letters.map(({ attempts, history }) => [attempts, history.length, history[0]?.attempt])).toEqual([
    [102, 100, 3],
  ]);
});
