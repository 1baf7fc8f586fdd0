import {
  type CreatePoolOptions,
  createPool,
  fromDemand,
  pullFrom,
  type SolveOptions,
  solveWith,
  withPayload,
} from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { concatAll, concatMap, take, takeWhile } from 'rxjs';
import { describe, expect, test } from 'vitest';
import { all } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';
import { inVirtualTime, wait } from '../support/virtual-time.js';

type Message = { id: number; fetchedAt: number };

interface Consumer {
  count?: number;
  taskMs?: number;
  ackMs?: number;
  fetchMs?: number;
  fails?: boolean;
  pool?: CreatePoolOptions;
  options?: Pick<SolveOptions<Message, void>, 'ordered' | 'key' | 'processConcurrency'>;
  hook?: 'onOutcome' | 'processResult';
}

/** Consumes a broker's queue on two workers. Returns the longest time from a fetch to its acknowledgement. */
function consume(source: string, consumer: Consumer) {
  const { count = 80, taskMs = 100, ackMs, fetchMs, fails, options, hook = 'onOutcome' } = consumer;
  return inVirtualTime(async () => {
    const ids = [...Array(count).keys()];
    const heldMs: number[] = [];
    async function fetch(limit: number): Promise<Message[]> {
      if (fetchMs) await wait(fetchMs);
      return ids.splice(0, limit).map((id) => ({ id, fetchedAt: Date.now() }));
    }
    async function* oneByOne() {
      while (ids.length > 0) yield* await fetch(1);
    }
    async function acknowledge({ fetchedAt }: Message): Promise<void> {
      if (ackMs) await wait(ackMs);
      heldMs.push(Date.now() - fetchedAt);
    }
    const worker = inlineWorker(async (_: Message) => {
      await wait(taskMs);
      if (fails) throw new Error('invalid');
    });
    const pool = createPool(worker, { size: 2, ...consumer.pool });
    const pages = fromDemand((demand$) => demand$.pipe(concatMap(fetch), concatAll(), take(count)));
    const messages = source === 'fromDemand' ? pages : oneByOne();
    await all(
      hook === 'onOutcome'
        ? solveOn(pool, messages, { ...options, onOutcome: ({ task }) => acknowledge(task) })
        : pullFrom(messages).pipe(
            solveWith(
              withPayload(pool, (task: Message) => task),
              { processResult: (_, task) => acknowledge(task) },
            ),
          ),
    );
    await pool.close();
    expect(heldMs).toHaveLength(count);
    return { heldMs: Math.max(...heldMs), totalMs: Date.now() };
  });
}

describe.each(['an async generator', 'fromDemand'])('messages from %s', (source) => {
  test.each<[string, Consumer, number]>([
    ['onOutcome', {}, 4_000],
    ['payload alone', { hook: 'processResult' }, 4_000],
    ['tasks of a second', { taskMs: 1_000 }, 40_000],
    ['tasks that fail', { fails: true }, 4_000],
    ['a slow fetch', { fetchMs: 20 }, 4_000],
    ['slow acknowledgements', { taskMs: 1, ackMs: 100 }, 8_000],
    ['slow acknowledgements of failures', { taskMs: 1, ackMs: 100, fails: true }, 8_000],
    ['concurrent acknowledgements', { taskMs: 1, ackMs: 400, options: { processConcurrency: 8 } }, 4_000],
    ['ordered', { options: { ordered: true } }, 4_000],
    ['a single key', { options: { key: () => 'a' } }, 8_000],
    ['a rate', { taskMs: 1, pool: { rate: { limit: 1, interval: 100 } } }, 8_000],
    ['concurrencyPerWorker', { taskMs: 400, pool: { concurrencyPerWorker: 4 } }, 4_000],
  ])('are fetched shortly before they are needed, at full throughput, with %s', async (_, consumer, idealMs) => {
    const { heldMs, totalMs } = await consume(source, consumer);
    expect(heldMs).toBeLessThanOrEqual(1_300);
    expect(totalMs).toBeLessThanOrEqual(1.1 * idealMs);
  });

  test('fill an explicit queueCapacity', async () => {
    expect((await consume(source, { pool: { queueCapacity: 60 } })).heldMs).toBeGreaterThanOrEqual(3_000);
  });
});

test.each([20, 200])('pages grow until short tasks do not wait for a fetch of %i ms', async (fetchMs) => {
  const { totalMs } = await consume('fromDemand', { count: 1_000, taskMs: 10, fetchMs });
  expect(totalMs).toBeLessThanOrEqual(5_000 + 20 * fetchMs);
});

test.each([
  [157, Number.POSITIVE_INFINITY],
  [203, Number.POSITIVE_INFINITY],
  [203, 10],
])('a source of %i rows is asked again after a short page (at most %d rows per page)', (count, maxPage) =>
  inVirtualTime(async () => {
    const table = Array<number>(count).fill(10);
    const rows = fromDemand((demand$) =>
      demand$.pipe(
        concatMap((limit) => wait(20).then(() => table.splice(0, Math.min(limit, maxPage)))),
        takeWhile((page) => page.length > 0),
        concatAll(),
      ),
    );
    const pool = createPool(inlineWorker(wait), { size: 2 });
    expect(await all(solveOn(pool, rows, { onOutcome: () => undefined }))).toHaveLength(count);
    expect(Date.now()).toBeLessThan(2_000);
    await pool.close();
  }),
);
