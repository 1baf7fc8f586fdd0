import { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { setImmediate as turn } from 'node:timers/promises';
import { type Pool, type SolveOptions, TaskError } from 'rearguard';
import { afterEach, describe, expect, it } from 'vitest';
import { type Endless, endless } from '../support/endless.js';
import { openInline } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, closed, echoes, type TestTask, until } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

const numbers = (count: number): number[] => [...Array(count).keys()];
const sorted = (values: Iterable<unknown>): number[] => ([...values] as number[]).sort((a, b) => a - b);
const failureOf = (work: Promise<unknown>): Promise<unknown> =>
  work.then(
    () => new Error('it did not fail'),
    (error: unknown) => error,
  );

let pool: Pool<TestTask, unknown>;
afterEach(() => closed(pool));

/** Checks that the pool still works. */
const expectService = async (): Promise<void> =>
  expect(sorted(await all(solveOn(pool, echoes(100))))).toEqual(numbers(100));

/** Creates a web stream of tasks. The reason of a cancel is added to `cancelled`. */
function webStream(tasks: Iterable<TestTask>, cancelled: unknown[] = []): ReadableStream<TestTask> {
  const iterator = tasks[Symbol.iterator]();
  return new ReadableStream({
    pull(controller) {
      const step = iterator.next();
      if (step.done) controller.close();
      else controller.enqueue(step.value);
    },
    cancel(reason) {
      cancelled.push(reason);
      iterator.return?.();
    },
  });
}

const collect = async (readable: ReadableStream<unknown>): Promise<unknown[]> => {
  const values: unknown[] = [];
  for await (const value of readable) values.push(value);
  return values;
};

describe('a pool between web streams', () => {
  it('solves what is piped through, every task once', async () => {
    pool = openInline();
    expect(sorted(await collect(ReadableStream.from(solveOn(pool, webStream(echoes(300))))))).toEqual(numbers(300));
  });

  it('applies backpressure to the writer while the output is not read', async () => {
    pool = openInline({ queueCapacity: 8 });
    const source = endless();
    const cancelled: unknown[] = [];
    const results = ReadableStream.from(solveOn(pool, webStream(source.scheduler(), cancelled)));
    const reader = results.getReader();
    for (let n = 0; n < 5; n++) await reader.read();
    await until(pool.status$, ({ done, inFlight, queued }) => done === 5 + 10 && inFlight === 0 && queued === 10);
    for (let n = 0; n < 20; n++) await turn();
    // The source stream holds one chunk.
    expect(source.pulled).toBe(5 + 10 + 10 + 1);
    await reader.cancel('enough');
    expect(cancelled).toEqual(['enough']);
    expect(source.returned).toBe(1);
    await expectService();
  });

  it('matches the pace of a slow reader, and loses nothing', async () => {
    pool = openInline({ queueCapacity: 4 });
    const source = endless();
    const taken = new Set<unknown>();
    for await (const value of ReadableStream.from(solveOn(pool, webStream(source.scheduler())))) {
      source.taken = taken.add(value).size;
      for (let n = 0; n < 3; n++) await turn();
      if (taken.size === 300) break;
    }
    expect(taken.size).toBe(300);
    expect(source.furthest).toBeLessThanOrEqual(6 + 6 + 2);
    expect(source.returned).toBe(1);
    await expectService();
  });

  it('passes the error of a source on to the reader, and that of a failed task to both', async () => {
    pool = openInline();
    const broken = new Error('the cable is cut');
    function* cut() {
      yield* echoes(3);
      throw broken;
    }
    expect(await failureOf(collect(ReadableStream.from(solveOn(pool, webStream(cut())))))).toMatchObject({
      name: 'SourceError',
      cause: broken,
    });

    const cancelled: unknown[] = [];
    const source = endless((n) => (n === 5 ? { do: 'throw', message: 'the sixth' } : { do: 'echo', value: n }));
    const failure = await failureOf(
      collect(ReadableStream.from(solveOn(pool, webStream(source.scheduler(), cancelled)))),
    );
    expect(failure).toBeInstanceOf(TaskError);
    expect(cancelled).toEqual([failure]);
    expect(source.returned).toBe(1);
    await expectService();
  });

  it('aborts both sides with the reason of a signal', async () => {
    pool = openInline();
    const controller = new AbortController();
    const cancelled: unknown[] = [];
    const source = endless();
    const piped = ReadableStream.from(
      solveOn(pool, webStream(source.scheduler(), cancelled), { signal: controller.signal }),
    );
    const reader = piped.getReader();
    for (let n = 0; n < 10; n++) await reader.read();
    controller.abort('stop');
    const rest = (async () => {
      while (!(await reader.read()).done);
    })();
    expect(await failureOf(rest)).toBe('stop');
    expect(cancelled).toEqual(['stop']);
    await expectService();
  });
});

describe('a pool in a Node stream pipeline', () => {
  /** Pipes a scheduler through the pool into a stream that writes with `write`. Returns how the pipeline ended. */
  const piped = (
    source: Readable,
    write: (value: unknown, sink: Writable, done: (error?: Error) => void) => void,
    options: SolveOptions<TestTask, unknown> = {},
    signal?: AbortSignal,
  ): Promise<void> => {
    const sink = new Writable({
      objectMode: true,
      highWaterMark: 1,
      write(value, _encoding, done) {
        write(value, this, done);
      },
    });
    const results = Readable.from(solveOn(pool, source, options), { highWaterMark: 1 });
    return pipeline([results, sink], { signal: signal as AbortSignal });
  };
  const readable = (source: Endless): Readable => Readable.from(source.scheduler(), { highWaterMark: 1 });
  const released = (source: Endless): Promise<void> => settled(() => source.returned > 0);

  it('solves every task of a finite stream once, and ends', async () => {
    pool = openInline();
    const results: unknown[] = [];
    await piped(Readable.from(echoes(300)), (value, _sink, done) => {
      results.push(value);
      done();
    });
    expect(sorted(results)).toEqual(numbers(300));
    await expectService();
  });

  it('releases an endless source once when the destination is destroyed', async () => {
    pool = openInline({ queueCapacity: 8 });
    const source = endless();
    const enough = new Error('the disk is full');
    const ended = failureOf(
      piped(readable(source), (_value, sink, done) => {
        if (++source.taken === 50) sink.destroy(enough);
        else done();
      }),
    );
    expect(await ended).toBe(enough);
    await released(source);
    await expectService();
    expect(source).toMatchObject({ returned: 1, taken: 50 });
  });

  it('releases an endless source once when the destination is destroyed without an error', async () => {
    pool = openInline();
    const source = endless();
    const ended = failureOf(
      piped(readable(source), (_value, sink, done) => {
        if (++source.taken === 50) sink.destroy();
        else done();
      }),
    );
    expect(await ended).toMatchObject({ code: 'ERR_STREAM_PREMATURE_CLOSE' });
    await released(source);
    await expectService();
    expect(source).toMatchObject({ returned: 1, taken: 50 });
  });

  it('releases an endless source once when a downstream write fails', async () => {
    pool = openInline();
    const source = endless();
    const refused = new Error('refused');
    const ended = failureOf(
      piped(readable(source), (_value, _sink, done) => done(++source.taken === 50 ? refused : undefined)),
    );
    expect(await ended).toBe(refused);
    await released(source);
    await expectService();
    expect(source.returned).toBe(1);
  });

  it('respects backpressure from a slow destination', async () => {
    pool = openInline({ queueCapacity: 4 });
    const source = endless();
    const ended = failureOf(
      piped(readable(source), async (_value, sink, done) => {
        source.taken++;
        await turn();
        if (source.taken === 300) sink.destroy(new Error('enough'));
        else done();
      }),
    );
    expect(await ended).toMatchObject({ message: 'enough' });
    // The capacities of the pool, and a few chunks in the buffers of four streams.
    expect(source.furthest).toBeLessThanOrEqual(6 + 6 + 10);
    await released(source);
    await expectService();
  });

  it('fails with the error of a failed task, and destroys its source', async () => {
    pool = openInline();
    const source = endless((n) => (n === 5 ? { do: 'throw', message: 'the sixth' } : { do: 'echo', value: n }));
    const failure = await failureOf(piped(readable(source), (_value, _sink, done) => done()));
    expect(failure).toBeInstanceOf(TaskError);
    await released(source);
    await expectService();
    expect(source.returned).toBe(1);
  });

  it('propagates an upstream error', async () => {
    pool = openInline();
    const broken = new Error('no more rows');
    function* cut() {
      yield* echoes(20);
      throw broken;
    }
    const failure = await failureOf(piped(Readable.from(cut()), (_value, _sink, done) => done()));
    expect(failure).toMatchObject({ name: 'SourceError', cause: broken });
    await expectService();
  });

  it('is cancelled as a whole by the signal of the pipeline', async () => {
    pool = openInline();
    const source = endless();
    const controller = new AbortController();
    const ended = failureOf(
      piped(
        readable(source),
        (_value, _sink, done) => {
          if (++source.taken === 20) controller.abort();
          done();
        },
        {},
        controller.signal,
      ),
    );
    expect(await ended).toMatchObject({ name: 'AbortError' });
    await released(source);
    await expectService();
    expect(source.returned).toBe(1);
  });
});

/** Waits turn by turn until the condition holds. */
async function settled(isSo: () => boolean): Promise<void> {
  while (!isSo()) await turn();
}
