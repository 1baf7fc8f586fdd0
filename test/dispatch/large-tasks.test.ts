import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import fc from 'fast-check';
import { type Scheduler, type WorkerPoolOptions, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { all } from '../support/pools.js';
import { runs } from '../support/property-runs.js';
import { useByteLimits } from '../support/stream-tuning.js';

const MIB = 2 ** 20;
const MEMORY = new ArrayBuffer(MIB);

interface Job {
  readonly id: number;
  readonly bytes: Uint8Array;
}
type Options = Partial<WorkerPoolOptions<Job, number>>;
type Wrap = (jobs: Generator<Job>) => Scheduler<Job>;

const large = (count: number): number[] => new Array(count).fill(MIB);

/**
 * Solves tasks of these sizes on two workers. Returns the peak size of pulled but unfinished tasks, in MiB. Dispatching
 * starts only once `heldUntil` MiB have been pulled.
 */
async function mostAhead(
  sizes: number[],
  options: Options = {},
  wrap: Wrap = (jobs) => jobs,
  heldUntil = 0,
): Promise<number> {
  let ahead = 0;
  let most = 0;
  function* jobs(): Generator<Job> {
    for (const [id, size] of sizes.entries()) {
      ahead += size;
      most = Math.max(most, ahead);
      if (ahead === heldUntil * MIB) queueMicrotask(() => pool$.resume());
      yield { id, bytes: size === MIB ? new Uint8Array(MEMORY) : new Uint8Array(size) };
    }
  }
  const worker = inlineWorker(({ id, bytes }: Job) => {
    ahead -= bytes.length;
    return id;
  });
  const pool$ = workerPool({ size: 2, worker, scheduler: wrap(jobs()), ...options });
  if (heldUntil > 0) pool$.pause();
  const ids = await all(pool$);
  expect(ids.sort((a, b) => a - b)).toEqual([...sizes.keys()]);
  return most / MIB;
}

async function* slowly(jobs: Generator<Job>): AsyncGenerator<Job> {
  yield* jobs;
}

it.each<[string, Wrap]>([
  ['a generator', (jobs) => jobs],
  ['an async generator', slowly],
  ['a stream', (jobs) => Readable.from(jobs, { highWaterMark: 1 })],
])('large tasks of %s are pulled only when the workers need them', async (_what, wrap) => {
  expect(await mostAhead(large(40), {}, wrap)).toBeLessThanOrEqual(10);
});

it('large tasks are also pulled lazily with a journal', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const journal = fileJournal(join(folder, 'journal'));
  expect(await mostAhead(large(20), { journal }, (jobs) => (_from) => jobs)).toBeLessThanOrEqual(10);
});

it.each([
  ['follow', [...new Array(100).fill(0), ...large(100)]],
  ['alternate with', large(100).flatMap((size) => [0, size])],
])('large tasks that %s small ones are noticed', async (_how, sizes) => {
  expect(await mostAhead(sizes)).toBeLessThanOrEqual(66);
});

it('queued tasks with a priority can use 64 MiB in addition to the running tasks', async () => {
  expect(await mostAhead(large(100), { priority: ({ id }) => id }, undefined, 65)).toBe(65);
});

it('large tasks that wait for a retry do not block the others', async () => {
  const worker = inlineWorker(({ id }: Job) => (id < 20 ? Promise.reject(new Error('later')) : id));
  const scheduler = large(21).map((_, id) => ({ id, bytes: new Uint8Array(MEMORY) }));
  const retry = { count: 1, delay: 3_600_000 };
  expect(await firstValueFrom(workerPool({ size: 2, worker, scheduler, retry }))).toBe(20);
});

it('every task is solved, whatever the sizes and the limit', async () => {
  const sizes = fc.array(fc.constantFrom(0, 3_000, 100_000, MIB), { maxLength: 15, size: 'max' });
  const options = fc.record(
    {
      queueCapacity: fc.constant(1),
      ordered: fc.boolean(),
      key: fc.constant(({ id }: Job) => id % 2),
    },
    { requiredKeys: [] },
  );
  await fc.assert(
    fc.asyncProperty(
      fc.constantFrom(1, 10_000, MIB, 64 * MIB),
      sizes,
      options,
      fc.constantFrom(undefined, slowly),
      async (bytes, ...given) => {
        useByteLimits({ tasks: bytes });
        await mostAhead(...given);
      },
    ),
    runs(25),
  );
});
