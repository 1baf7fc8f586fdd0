import { createPool, type Pool, pullFrom, solveWith, withPayload } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import type { Observable } from 'rxjs';
import { describe, expect, test } from 'vitest';
import { all } from '../support/pools.js';
import { iterateOn, solveOn } from '../support/solve-on.js';
import { useByteLimits } from '../support/stream-tuning.js';
import { inVirtualTime, wait } from '../support/virtual-time.js';

const BYTES = 32 * 1024;
const LIMIT = 16 * BYTES;
/** The limits are approximate, because they exclude data in flight. */
const MAX_HELD = 32;
const COUNT = 100;

const records = () => Array.from({ length: 100 }, (_, x) => ({ box: { x } }));
const SHAPES = {
  'a buffer': () => new Uint8Array(BYTES),
  'a buffer after many small objects': () => ({ records: records(), image: new Uint8Array(BYTES) }),
  'a deeply nested string': () => records().reduce<unknown>((inner) => ({ inner }), 'x'.repeat(BYTES)),
  'a map with one large entry': () => new Map(records().map((_, i) => [i, 'x'.repeat(i === 77 ? BYTES : 1)])),
};

type Upload = { id: number; content: unknown; fails?: boolean; ms?: number };
type Save = () => Promise<void>;
type Consume = (pool: Pool<Upload, number>, tasks: Iterable<Upload>, save: Save) => Observable<unknown>;

const worker = inlineWorker(async ({ id, fails, ms }: Upload) => {
  if (ms) await wait(ms);
  if (fails) throw new Error('invalid');
  return id;
});

/** Returns the largest number of tasks that were pulled and not yet saved. */
const peakOfTasks = (consume: Consume, task: (id: number) => Upload, bytes: number | undefined, count = COUNT) =>
  inVirtualTime(async () => {
    if (bytes) useByteLimits({ tasks: bytes });
    let saved = 0;
    let peak = 0;
    function* tasks() {
      for (let id = 0; id < count; id++) {
        peak = Math.max(peak, id + 1 - saved);
        yield task(id);
      }
    }
    const pool = createPool(worker, { size: 2, queueCapacity: 1_000 });
    await all(consume(pool, tasks(), () => wait(5).then(() => void saved++)));
    await pool.close();
    expect(saved).toBe(count);
    return peak;
  });

const processing: Consume = (pool, tasks, processResult) => solveOn(pool, tasks, { processResult });

describe('the byte limit counts a task', () => {
  test.each<[string, Consume, Partial<Upload>?]>([
    ['processResult', processing],
    [
      'processResult, with ordered',
      (pool, tasks, save) => solveOn(pool, tasks, { processResult: save, ordered: true }),
    ],
    ['onOutcome', (pool, tasks, onOutcome) => solveOn(pool, tasks, { onOutcome })],
    [
      'onOutcome, with payload',
      (pool, tasks, onOutcome) =>
        pullFrom(tasks).pipe(
          solveWith(
            withPayload(pool, (task) => task),
            { onOutcome },
          ),
        ),
    ],
    ['deadLetters', (pool, tasks, deadLetters) => solveOn(pool, tasks, { deadLetters }), { fails: true }],
    [
      'deadLetters, with ordered',
      (pool, tasks, deadLetters) => solveOn(pool, tasks, { deadLetters, ordered: true }),
      { fails: true },
    ],
  ])('that waits for %s', async (_, consume, rest = {}) => {
    const task = (id: number) => ({ id, content: new Uint8Array(BYTES), ms: id === 0 ? 200 : 0, ...rest });
    expect(await peakOfTasks(consume, task, LIMIT)).toBeLessThanOrEqual(MAX_HELD);
  });

  test.each(Object.entries(SHAPES))('that is %s', async (_, make) => {
    expect(await peakOfTasks(processing, (id) => ({ id, content: make() }), LIMIT)).toBeLessThanOrEqual(MAX_HELD);
  });

  test.each([[[]], [records()]])('against 64 MiB by default (%#)', async (before) => {
    const content = { before, image: new Uint8Array(2 * 2 ** 20) };
    expect(await peakOfTasks(processing, (id) => ({ id, content }), undefined, 60)).toBeLessThanOrEqual(40);
  });
});

describe.each(['returned', 'yielded'] as const)('the byte limit counts a %s result', (solver) => {
  test.each(Object.entries(SHAPES))('that is %s', (_, make) =>
    inVirtualTime(async () => {
      useByteLimits({ results: LIMIT });
      let held = 0;
      const returned = (): unknown => {
        held++;
        return make();
      };
      function* yielded() {
        for (let part = 0; part < COUNT / 2; part++) yield returned();
      }
      const pool = createPool(inlineWorker<number, unknown>({ returned, yielded }[solver]), { size: 2 });
      for await (const _ of iterateOn(pool, Array(solver === 'returned' ? COUNT : 2).keys())) {
        await wait(5);
        expect(held--).toBeLessThanOrEqual(MAX_HELD);
      }
      await pool.close();
    }),
  );
});
