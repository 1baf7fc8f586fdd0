import { workerPool } from 'rearguard';
import { expect, it } from 'vitest';
import { countUp } from '../fixtures/shared-cells.mjs';
import { gate } from '../support/gate.js';
import { openInline } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, anyWorker, closed, echoes, expectEnd, report, until } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

const HOUR = 3_600_000;
const throws = { do: 'throw', message: 'not yet' };
const second = { do: 'inTurn', turns: [throws, { do: 'echo', value: 'second' }] };

it('a task that waits for a retry does not block others, and counts as unsettled', async () => {
  const controller = new AbortController();
  const pool = openInline({ size: 1 });
  const values: unknown[] = [];
  const ended = new Promise((resolve) => {
    solveOn(pool, [second, ...echoes(10)], {
      retry: { count: 1, delay: HOUR },
      signal: controller.signal,
    }).subscribe({ next: (value) => values.push(value), error: resolve });
  });
  const status = await until(pool.status$, ({ done }) => done === 10);
  expect(status).toMatchObject({ waitingRetry: 1, queued: 0, inFlight: 0, retried: 1 });
  controller.abort('long enough');
  expect(await ended).toBe('long enough');
  expect(values).toHaveLength(10);
  expect(await closed(pool)).toMatchObject({ done: 10, cancelled: 1 });
});

it('close() finishes a task that waits for a retry', async () => {
  const pool = openInline();
  // The status is sampled, and may miss so short a wait.
  const waiting = gate();
  const delay = (): number => {
    countUp(waiting.cells, 1);
    return 150;
  };
  const results = all(solveOn(pool, [...echoes(5), second], { retry: { count: 1, delay } }));
  await waiting.arrived(1);
  expect(await closed(pool)).toMatchObject({ pulled: 6, done: 6, cancelled: 0, retried: 1 });
  expect(await results).toContain('second');
});

it('terminate() interrupts a retry delay, even when called twice', async () => {
  const pool = openInline();
  const reason = new Error('enough');
  const results = expect(all(solveOn(pool, [second], { retry: { count: 1, delay: HOUR } }))).rejects.toBe(reason);
  await until(pool.status$, ({ waitingRetry }) => waitingRetry === 1);
  await Promise.all([pool.terminate(reason), pool.terminate(new Error('once more'))]);
  await pool.terminate();
  await results;
  expect(await expectEnd(pool)).toMatchObject({ pulled: 1, cancelled: 1 });
});

it('drain() waits for a delayed retry, and pulls no more tasks', async () => {
  let pulled = 0;
  let returned = 0;
  const pool$ = workerPool({
    *scheduler() {
      try {
        for (;;) yield pulled++ === 0 ? second : { do: 'echo', value: pulled };
      } finally {
        returned++;
      }
    },
    worker: anyWorker,
    size: 2,
    queueCapacity: 8,
    retry: { count: 1, delay: 100 },
  });
  const ended = report(pool$);
  await until(pool$.status$, ({ retried }) => retried === 1);
  pool$.drain();
  const { results, failure, status } = await ended;
  expect(failure).toBeUndefined();
  expect(results).toHaveLength(pulled);
  expect(results).toContain('second');
  expect(status).toMatchObject({ pulled, done: pulled, retried: 1 });
  expect(returned).toBe(1);
});

it('a task that waits for a retry counts towards the limit on pulled tasks', async () => {
  let pulled = 0;
  const controller = new AbortController();
  const pool = openInline({ size: 1, queueCapacity: 4 });
  const ended = expect(
    all(
      solveOn(
        pool,
        function* () {
          for (;;) {
            pulled++;
            yield throws;
          }
        },
        { retry: { count: 1, delay: HOUR }, signal: controller.signal },
      ),
    ),
  ).rejects.toBe('enough');
  await until(pool.status$, ({ waitingRetry }) => waitingRetry === 5);
  expect(pulled).toBe(5);
  controller.abort('enough');
  await ended;
  expect(await closed(pool)).toMatchObject({ pulled: 5, cancelled: 5 });
});
