import { copyFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough, Readable, Transform, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { setImmediate as turn } from 'node:timers/promises';
import { mapAsync, openPool, type Pool, pullFrom, type SolveOptions } from 'rearguard';
import { fileJournal, readJournal } from 'rearguard/journal';
import { inlineWorker, type Solve } from 'rearguard/testing';
import { bufferCount, filter, from, lastValueFrom, map, type Observable, share, take, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../support/footprint.js';
import { folder } from '../support/journaled.js';
import { stuck } from '../support/pipes.js';
import { waitUntil } from '../support/wait-for.js';

expectNothingLeftBehind();

const TASKS = [...Array(40).keys()];
const sorted = (values: number[]) => values.toSorted((a, b) => a - b);
const end = (values$: Observable<unknown>) => lastValueFrom(values$, { defaultValue: undefined });

type Options = SolveOptions<number, number>;
type Save = (result: number) => Promise<unknown>;

/** A job whose journal can be read as the next run would find it. */
function job(solve: Solve<number, number> = (task) => task, given: Options = {}, pool = open(solve)) {
  const path = join(folder(), 'job.journal');
  const options = { ...given, id: String, journal: fileJournal(path) };
  const next = (journal = options.journal) => lastValueFrom(pool.solve(TASKS, { ...options, journal }).pipe(toArray()));
  const allStored = () => waitUntil(async () => (await readJournal(path).summary()).done === TASKS.length);
  /** Waits for a note that the first `count` results are taken. Returns the results of the next run after a kill then. */
  const afterKill = async (count: number) => {
    await waitUntil(() => readFileSync(path, 'utf8').includes(`"without":[[${count},`));
    copyFileSync(path, `${path}.copy`);
    return sorted(await next(fileJournal(`${path}.copy`)));
  };
  return { pool, path, options, next, allStored, afterKill };
}

function open(solve: Solve<number, number>): Pool<number, number> {
  return openPool(inlineWorker(solve), { size: 1 });
}

async function each<V>(values: AsyncIterable<V>, save: (value: V) => Promise<unknown>): Promise<void> {
  for await (const value of values) await save(value);
}

const transformed = (pool: Pool<number, number>, options: Options) =>
  (ReadableStream.from(TASKS) as ReadableStream<number>).pipeThrough(pool.transform(options));

const piped = (pool: Pool<number, number>, options: Options, ...rest: unknown[]) =>
  pipeline([Readable.from(TASKS), pool.transform(options), ...rest] as never);

const writable = (save: Save) =>
  new Writable({ objectMode: true, write: (result, _, done) => void save(result).then(() => done(), done) });

const webWritable = (save: Save) =>
  new WritableStream<number>({ write: async (result) => void (await save(result)) }, { highWaterMark: 16 });

/** Each saves one result at a time, in the order in which they come. */
const WAYS: Record<string, (pool: Pool<number, number>, options: Options, save: Save) => Promise<unknown>> = {
  iterate: (pool, options, save) => each(pool.iterate(TASKS, options), save),
  'a loop over solve': (pool, options, save) => each(pool.solve(TASKS, options), save),
  'a loop over a pipe': (pool, options, save) => each(pullFrom(pool.solve(TASKS, options).pipe(map(Number))), save),
  'a loop over transform': (pool, options, save) => each(transformed(pool, options), save),
  'transform and pipeTo': (pool, options, save) => transformed(pool, options).pipeTo(webWritable(save)),
  'a pipeline that ends in a function': (pool, options, save) =>
    piped(pool, options, (results: AsyncIterable<number>) => each(results, save)),
  'a pipeline that ends in a generator': (pool, options, save) =>
    piped(pool, options, async function* (results: AsyncIterable<number>) {
      for await (const result of results) await save(result);
      yield* [];
    }),
  mapAsync: (pool, options, save) => end(pool.solve(TASKS, options).pipe(mapAsync(save))),
  'mapAsync twice': (pool, options, save) =>
    end(pool.solve(TASKS, options).pipe(mapAsync(Number, { concurrency: 4, ordered: true }), mapAsync(save))),
  'share and mapAsync': (pool, options, save) => end(pool.solve(TASKS, options).pipe(share(), mapAsync(save))),
  'iterate and mapAsync': (pool, options, save) => end(pullFrom(pool.iterate(TASKS, options)).pipe(mapAsync(save))),
  'a pool inside mapAsync': (pool, options, save) =>
    end(
      from([0]).pipe(
        mapAsync(() => pool.solve(TASKS, options)),
        mapAsync(save),
      ),
    ),
  'outcomes and mapAsync': (pool, options, save) =>
    end(pool.outcomes(TASKS, options).pipe(mapAsync(({ task }) => save(task)))),
};

describe.each(Object.entries(WAYS))('with %s', (_, consume) => {
  it('a finished job delivers nothing more', async () => {
    const { pool, path, options, next } = job();
    const saved: number[] = [];
    await consume(pool, options, async (result) => saved.push(await turn(result)));
    expect([saved, existsSync(`${path}.lock`), await next()]).toEqual([TASKS, false, []]);
    await pool.close();
  });

  it('a kill loses no result that is being saved', async () => {
    const { pool, options, allStored, afterKill } = job(undefined, { ordered: true });
    let left: number[] = [];
    await consume(pool, options, async (result) => {
      if (result === 0) await allStored();
      if (result === 30) left = await afterKill(30);
    });
    expect(left).toEqual(TASKS.slice(30));
    await pool.close();
  });

  it.each([3, 39])('the next run goes on with result %i if saving it throws', async (bad) => {
    const { pool, path, options, next } = job();
    const save: Save = async (result) => {
      if ((await turn(result)) === bad) throw new Error('no room');
    };
    await expect(consume(pool, options, save)).rejects.toThrow('no room');
    await waitUntil(() => !existsSync(`${path}.lock`));
    expect(sorted(await next())).toEqual(TASKS.slice(bad));
    await pool.close();
  });
});

const mapped = (change: (value: never) => unknown) =>
  new Transform({ objectMode: true, transform: (value, _, done) => done(null, change(value as never)) });

const saveAll = (save: Save) => (results: unknown) => each(Readable.from(results as number[]), save);

function inBatches() {
  const batch: number[] = [];
  return new Transform({
    objectMode: true,
    transform: (result, _, done) => done(null, batch.push(result) === 7 ? batch.splice(0) : undefined),
    flush: (done) => done(null, batch),
  });
}

/** Each result is in the second of two chunks. */
const doubled = () =>
  new TransformStream<number, number>({
    transform(result, controller) {
      controller.enqueue(-1);
      controller.enqueue(result);
    },
  });

const skipping = (save: Save) => async (result: number) => result < 0 || save(result);

/** Streams with buffers. More results may come again than were not saved. */
const CHAINS: typeof WAYS = {
  'a Writable': (pool, options, save) => piped(pool, options, writable(save)),
  'a Writable behind iterate': (pool, options, save) => pipeline(pool.iterate(TASKS, options), writable(save)),
  'a Writable of bytes, with empty results': (pool, options, save) =>
    piped(
      pool,
      { ...options, processResult: (result: number) => (result % 4 === 3 ? String.fromCharCode(result) : '') } as never,
      new Writable({
        write(bytes, _, done) {
          const results = bytes.length > 0 ? TASKS.slice(bytes[0] - 3, bytes[0] + 1) : [];
          saveAll(save)(results).then(() => done(), done);
        },
      }),
    ),
  writev: (pool, options, save) =>
    piped(
      pool,
      options,
      new Writable({
        objectMode: true,
        writev: (chunks, done) => void saveAll(save)(chunks.map(({ chunk }) => chunk)).then(() => done(), done),
      }),
    ),
  'lines of bytes': (pool, options, save) =>
    piped(
      pool,
      options,
      mapped((result) => `${result}\n`),
      new PassThrough(),
      new Writable({ write: (line, _, done) => void save(Number(line)).then(() => done(), done) }),
    ),
  'a Transform that makes batches': (pool, options, save) => piped(pool, options, inBatches(), writable(saveAll(save))),
  'a TransformStream and pipeTo': (pool, options, save) =>
    transformed(pool, options)
      .pipeThrough(doubled())
      .pipeTo(webWritable(skipping(save))),
  'two TransformStreams with queues': (pool, options, save) =>
    transformed(pool, options)
      .pipeThrough(new TransformStream({}, { highWaterMark: 8 }, { highWaterMark: 8 }))
      .pipeThrough(doubled())
      .pipeTo(webWritable(skipping(save))),
  'a TransformStream and a loop': (pool, options, save) =>
    each(transformed(pool, options).pipeThrough(doubled()), skipping(save)),
};

it.each(Object.entries(CHAINS))('through %s, no result is lost, and none is left at the end', async (_, consume) => {
  const { pool, path, options, next } = job(undefined, { ordered: true });
  const saved = new Set<number>();
  const run = async (bad?: number) => {
    try {
      await consume(pool, options, async (result) => {
        if ((await turn(result)) === bad) throw new Error('no room');
        saved.add(result);
      });
    } finally {
      await waitUntil(() => !existsSync(`${path}.lock`));
    }
  };
  for (const bad of [3, 20, 39]) await expect(run(bad)).rejects.toThrow('no room');
  await consume(pool, options, async (result) => saved.add(await turn(result)));
  expect([sorted([...saved]), existsSync(`${path}.lock`), await next()]).toEqual([TASKS, false, []]);
  await pool.close();
});

it('a kill repeats no more than the buffer of a Writable holds', async () => {
  const { pool, options, allStored, afterKill } = job(undefined, { ordered: true });
  let left: number[] = [];
  const save: Save = async (result) => {
    if (result === 0) await allStored();
    if (result === 16) left = await afterKill(16);
  };
  await piped(pool, options, writable(save));
  expect(left).toEqual(TASKS.slice(16));
  await pool.close();
});

it('a destination that is not ended has taken the results when its buffer is empty', async () => {
  const { pool, path, options, next } = job();
  const saved: number[] = [];
  const destination = writable(async (result) => saved.push(await turn(result)));
  await pipeline(Readable.from(TASKS), pool.transform(options) as never, destination, { end: false });
  await waitUntil(() => !existsSync(`${path}.lock`));
  expect([saved.length, await next()]).toEqual([TASKS.length, []]);
  await pool.close();
});

it('a finished job delivers nothing more if the readable side of a TransformStream is read by itself', async () => {
  const { pool, path, options, next } = job();
  const middle = doubled();
  transformed(pool, options).pipeThrough(middle);
  await each(middle.readable, turn);
  await waitUntil(() => !existsSync(`${path}.lock`));
  expect(await next()).toEqual([]);
  await pool.close();
});

it('a TransformStream that stops early takes nothing that it has not passed on', async () => {
  const { pool, path, options, next } = job(undefined, { ordered: true });
  const firstFive = new TransformStream<number, number>({
    transform: (result, controller) => (result < 5 ? controller.enqueue(result) : controller.terminate()),
  });
  await each(transformed(pool, options).pipeThrough(firstFive), turn);
  await waitUntil(() => !existsSync(`${path}.lock`));
  expect(await next()).toEqual(expect.arrayContaining(TASKS.slice(5)));
  await pool.close();
});

it.each([
  ['a failed task', (task: number) => (task === 5 ? Promise.reject(new Error('bad')) : `${task}`), 'bad'],
  ['a result that is null', (task: number) => (task === 5 ? null : `${task}`), 'a result is null'],
  ['a result that the destination refuses', (task: number) => (task === 5 ? task : `${task}`), '"chunk" argument'],
])('%s ends a pipeline with its error', async (_, solve, message) => {
  const { pool, path, options } = job(solve as never);
  await expect(piped(pool, options, new PassThrough().resume())).rejects.toThrow(message);
  await waitUntil(() => !existsSync(`${path}.lock`));
  await pool.close();
});

it('calls of mapAsync that end out of turn count each by itself', async () => {
  const { pool, options, next } = job();
  const never = stuck<number>();
  const save = mapAsync((result: number) => (result % 10 === 5 ? never.pass(result) : turn(result)), {
    concurrency: 5,
  });
  await end(pool.solve(TASKS, options).pipe(save, take(36)));
  expect(sorted(await next())).toEqual([5, 15, 25, 35]);
  await pool.close();
});

it('results in a buffer are taken with their batch, and those that are filtered out with the next', async () => {
  const { pool, options, next } = job(undefined, { resultCapacity: 2 });
  const run = (bad?: number) =>
    end(
      pool.solve(TASKS, options).pipe(
        filter((result) => result % 2 === 0),
        bufferCount(6),
        mapAsync(async (batch) => {
          if ((await turn(batch)).includes(bad as number)) throw new Error('no room');
          saved.push(...batch);
        }),
      ),
    );
  const saved: number[] = [];
  await expect(run(14)).rejects.toThrow('no room');
  await expect(run(38)).rejects.toThrow('no room');
  await run();
  expect([saved, await next()]).toEqual([TASKS.filter((task) => task % 2 === 0), []]);
  await pool.close();
});

it('a task with several results is taken with the last of them', async () => {
  const { pool, options, next } = job(function* (task: number) {
    yield* [task, task + 0.5];
  } as never);
  for await (const result of pool.iterate(TASKS, { ...options, ordered: true })) if (result === 38.5) break;
  expect(sorted(await next())).toEqual([38, 38.5, 39, 39.5]);
  await pool.close();
});

it('each result of a batch counts by itself', async () => {
  const pool = openPool<number, number>(
    inlineWorker((task: number) => task),
    {
      size: 1,
      batch: 8,
    },
  );
  const { options, next } = job(undefined, { ordered: true }, pool);
  for await (const result of pool.iterate(TASKS, options)) if (result === 11) break;
  expect(await next()).toEqual(TASKS.slice(11));
  await pool.close();
});

it('a failed outcome comes again until the consumer is done with it', async () => {
  const { pool, options } = job((task) => (task === 20 ? Promise.reject(new Error('bad')) : task));
  const failed: unknown[] = [];
  for (const leaves of [true, false, false]) {
    for await (const outcome of pool.outcomes(TASKS, options)) {
      if (outcome.status === 'failed' && failed.push(outcome.error.name) && leaves) break;
    }
  }
  expect(failed).toEqual(['TaskError', 'TaskError']);
  await pool.close();
});

it('loops that share an iterator each keep their own result', async () => {
  const { pool, options, next } = job();
  const results = pool.iterate(TASKS, options);
  const fast = each(results, async () => turn());
  let kept: number | undefined;
  for await (const result of results) {
    kept = result;
    await fast;
    break;
  }
  expect(await next()).toEqual([kept]);
  await pool.close();
});

it('the next run does not wait for an iterator that was left without a word', async () => {
  const { pool, options, allStored } = job();
  const results = pool.iterate(TASKS, options);
  await results.next();
  await results.next();
  await allStored();
  await pool.close();
  const other = open((task) => task);
  expect(await lastValueFrom(other.solve(TASKS, options).pipe(toArray()))).toEqual(TASKS.slice(1));
  await other.close();
});
