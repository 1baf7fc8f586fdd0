import { once } from 'node:events';
import { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { PassThrough, Readable } from 'node:stream';
import { concat, EMPTY, finalize, interval, NEVER, Observable, of, range, Subject, tap, throwError } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { decodeError } from '../../src/base/protocol/errors.js';
import { runningLeases } from '../../src/base/protocol/leases.js';
import { transfer } from '../../src/solver/task-context.js';
import { abort, credit, ManualSolverRuntime, settled, stopNow, task, tasks } from './manual-solver-runtime.js';

/** Returns what the worker has sent since `ready`. */
const transcript = (worker: ManualSolverRuntime): string[] => worker.words.slice(1);

/** Runs the worker until nothing is left that can happen by itself. */
async function play(worker: ManualSolverRuntime): Promise<void> {
  for (let i = 0; i < 5; i++) {
    worker.turn();
    await settled();
  }
}

function failure(worker: ManualSolverRuntime): Error {
  const frame = worker.outcomes.find(({ failed }) => failed);
  return decodeError(frame?.values[frame.failed?.[0] as number] as never) as Error;
}

class Log {
  readonly lines: string[] = [];
  *numbers(count = Number.POSITIVE_INFINITY): Generator<number> {
    try {
      for (let n = 0; n < count; n++) {
        this.lines.push(`${n}`);
        yield n;
      }
    } finally {
      this.lines.push('closed');
    }
  }
  async *later(count = Number.POSITIVE_INFINITY): AsyncGenerator<number> {
    yield* this.numbers(count);
  }
}

/** Like a selection of cheerio: it is iterable, and its methods have nothing to do with iterating. */
class Selection {
  isReturned = false;
  next(): Selection {
    return this;
  }
  return(): void {
    this.isReturned = true;
  }
}

const selection = () => Object.assign(new Selection(), { [Symbol.iterator]: () => new Log().numbers(3) });
const asyncSelection = () => Object.assign(new Selection(), { [Symbol.asyncIterator]: () => new Log().later(3) });

describe('a source of streaming results', () => {
  it.each<[string, () => unknown]>([
    ['a generator', () => new Log().numbers(3)],
    ['an async generator', () => new Log().later(3)],
    ['a promise of a generator', async () => new Log().numbers(3)],
    ['an iterator of an array', () => [0, 1, 2].values()],
    ['an iterable with an unrelated next method', selection],
    ['an async iterable with an unrelated next method', asyncSelection],
    ['an Observable', () => of(0, 1, 2)],
    ['an Observable of another library', () => ({ '@@observable': () => ({ subscribe: subscribeByHand }) })],
    ['an async iterable', () => ({ [Symbol.asyncIterator]: () => new Log().later(3) })],
    ['a readable stream', () => ReadableStream.from([0, 1, 2])],
  ])('may be %s: its results are sent in order, followed by completion', async (_, make) => {
    const worker = new ManualSolverRuntime(make).start();
    worker.receive(task(0, 'a'));
    await play(worker);
    expect(transcript(worker).join()).toMatch(
      /^(0\+0:0 1 2|0\+0:0,0\+1:1,0\+2:2|0\+0:0 1,0\+2:2|0\+0:0,0\+1:1 2),0\.$/,
    );
  });

  it.each<[string, unknown]>([
    ['a string', 'text'],
    ['an array', [1, 2]],
    ['bytes', new Uint8Array(2)],
    ['a map', new Map([[1, 2]])],
    ['a set', new Set([1])],
    ['an object', { next: 1 }],
    ['nothing', undefined],
    ['null', null],
  ])('is not %s: that is one result', async (_, result) => {
    const worker = new ManualSolverRuntime(() => result).start();
    worker.receive(task(0, 'a'));
    expect(worker.outcomes[0]).toMatchObject({ values: [result] });
    expect(worker.outcomes[0]?.ended).toBeUndefined();
  });

  it('may have no result at all', async () => {
    const worker = new ManualSolverRuntime((what: string) => (what === 'a' ? new Log().numbers(0) : EMPTY)).start();
    worker.receive(task(0, 'a'), task(1, 'b'));
    await play(worker);
    expect(transcript(worker)).toEqual(['0.', '1.']);
  });

  it.each([selection, asyncSelection])('is closed through its iterator, not its own methods: %#', async (make) => {
    const result = make();
    const worker = new ManualSolverRuntime(() => result).start();
    worker.receive(task(0, 'a', 0));
    await play(worker);
    expect([transcript(worker), result.isReturned]).toEqual([['0!'], false]);
  });

  it('is rejected and closed without starting if a single result is expected', async () => {
    const log = new Log();
    const worker = new ManualSolverRuntime(() => log.numbers()).start();
    worker.receive(task(0, 'a', 0));
    await play(worker);
    expect(transcript(worker)).toEqual(['0!']);
    expect(failure(worker).message).toBe(
      'the solver returned a Generator, but this task can have only one result: return an array, or use solveWith(pool) in place of run() or run$(), as in switchMap((query) => of(query).pipe(solveWith(pool))). A task also has only one result with remote(), with a journal of redelivered messages, and with onOutcome but no processResult',
    );
    expect(log.lines).toEqual([]);
  });
});

describe('a stream', () => {
  it.each<[string, () => object, number, string]>([
    ['socket', () => new Socket(), 1, 'a Socket, which is a duplex stream'],
    [
      'that transforms, where a single result is expected',
      () => new PassThrough(),
      0,
      'a PassThrough, which is a duplex stream',
    ],
    ['of rows, where a single result is expected', () => Readable.from(['a']), 0, 'a Readable, but this task can'],
    [
      'of the web, where a single result is expected',
      () => new ReadableStream(),
      0,
      'a ReadableStream, but this task can',
    ],
  ])('%s, is rejected by its name, and closed', async (_, make, credit, words) => {
    const stream = make();
    const closed = isWeb(stream) ? isClosed(stream) : once(stream as Readable, 'close');
    const worker = new ManualSolverRuntime(() => stream).start();
    worker.receive(task(0, 'a', credit));
    await play(worker);
    expect(transcript(worker)).toEqual(['0!']);
    expect(failure(worker).message).toContain(`the solver returned ${words}`);
    await closed;
  });

  it.each<[string, () => object]>([
    ['of Node', () => Readable.from(['a', 'b'])],
    ['of the web', () => Readable.toWeb(Readable.from(['a', 'b']))],
    ['of lines, which can be written to', () => createInterface({ input: Readable.from(['a\nb\n']) })],
  ])('%s emits its chunks', async (_, make) => {
    const worker = new ManualSolverRuntime(() => make()).start();
    worker.receive(task(0, 'a', 9));
    while (!transcript(worker).includes('0.')) {
      await new Promise((resolve) => setImmediate(resolve));
      await play(worker);
    }
    expect(transcript(worker).filter((word) => !word.startsWith('0+'))).toEqual(['0.']);
    expect(transcript(worker).join().match(/[ab]/g)).toEqual(['a', 'b']);
  });
});

const isWeb = (stream: object): stream is ReadableStream => stream instanceof ReadableStream;

/** Checks that a rejected stream was released: it can be read and has ended. */
async function isClosed(stream: ReadableStream): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve));
  await stream.getReader().closed;
}

describe('credit', () => {
  it.each([
    ['generator', (log: Log) => log.numbers()],
    ['async generator', (log: Log) => log.later()],
  ])('a %s is not pulled beyond its credit', async (_, make) => {
    const log = new Log();
    const worker = new ManualSolverRuntime(() => make(log)).start();
    worker.receive(task(0, 'a', 2));
    await play(worker);
    expect(log.lines).toEqual(['0', '1']);
    worker.receive(credit(0, 5), credit(0, 5), credit(0, 3));
    await play(worker);
    expect(log.lines).toEqual(['0', '1', '2', '3', '4']);
    // One more result uses up this credit's bytes.
    worker.receive({ type: 'credit', lease: 0, until: 9, bytes: 1 });
    await play(worker);
    expect(log.lines).toEqual(['0', '1', '2', '3', '4', '5']);
    expect(worker.words.at(-1)).toBe('full');
    expect(worker.outcomes).toEqual([]);
  });

  it('is not needed for the values of an Observable, but for its end', async () => {
    const worker = new ManualSolverRuntime(() => range(0, 5)).start();
    worker.receive(task(0, 'a', 2));
    await play(worker);
    expect(transcript(worker)).toEqual(['0+0:0 1 2 3 4']);
    worker.receive(credit(0, 9));
    await play(worker);
    expect(transcript(worker)).toEqual(['0+0:0 1 2 3 4', '0.']);
  });

  it('buffers a million numbers from an Observable', async () => {
    let isComplete = false;
    const worker = new ManualSolverRuntime(() =>
      range(0, 1e6).pipe(tap({ complete: () => (isComplete = true) })),
    ).start();
    worker.receive(task(0, 'a', 2));
    await play(worker);
    expect([isComplete, worker.outcomes]).toEqual([true, []]);
  });

  it('frees buffer capacity as results are sent', async () => {
    const source$ = new Subject<string>();
    const worker = new ManualSolverRuntime(() => source$).start();
    worker.receive(task(0, 'a', 1));
    const text = 'x'.repeat(2 ** 20);
    let emitted = 0;
    for (; emitted < 200; emitted++) source$.next(text);
    worker.receive(credit(0, 4));
    await play(worker);
    for (; source$.observed; emitted++) source$.next(text);
    expect(emitted).toBe(256 + 4 + 1);
  });

  it.each([
    ['copied', (bytes: Uint8Array<ArrayBuffer>) => bytes],
    ['moved', (bytes: Uint8Array<ArrayBuffer>) => transfer(bytes, [bytes.buffer])],
  ])('fails the attempt of an Observable that is too far ahead with %s results, and stops it', async (_, wrap) => {
    let emitted = 0;
    const endless$ = new Observable((subscriber) => {
      while (!subscriber.closed) subscriber.next(emitted++ < 16 ? 0 : wrap(new Uint8Array(2 ** 20)));
    });
    const worker = new ManualSolverRuntime(() => endless$).start();
    worker.receive(task(0, 'a', 16));
    await play(worker);
    expect(emitted).toBe(256 + 16 + 1);
    const sentBytes = worker.transcript.reduce((sum, frame) => sum + (frame.type === 'parts' ? frame.bytes : 0), 0);
    expect(sentBytes / 2 ** 20).toBeCloseTo(16);
    expect(failure(worker).message).toContain('256 MiB of its results');
  });

  it.each([0, 1])(
    'keeps results intact if a getter of one makes the Observable of task %i emit and end',
    async (at) => {
      const sources = [new Subject<unknown>(), new Subject<unknown>()];
      const worker = new ManualSolverRuntime((index: number) => sources[index], { concurrency: 2 }).start();
      worker.receive(task(0, 0), task(1, 1));
      await play(worker);
      const inner = ['inner'];
      const get = (): string => {
        sources[at]?.next(inner);
        sources[at]?.complete();
        inner[0] = 'changed';
        return 'outer';
      };
      sources[0]?.next(Object.defineProperty({}, 'late', { get, enumerable: true }));
      await play(worker);
      const sent = worker.transcript.flatMap((frame) =>
        frame.type === 'parts' ? frame.runs.flatMap(([, , all]) => all) : [],
      );
      expect(sent).toEqual([{ late: 'outer' }, ['inner']]);
      expect(transcript(worker).at(-1)).toBe(`${at}.`);
    },
  );

  it('lets an Observable be a little ahead forever', async () => {
    const source$ = new Subject<number>();
    const worker = new ManualSolverRuntime(() => source$).start();
    worker.receive(task(0, 'a', 1));
    source$.next(0);
    for (let n = 1; n < 5_000; n++) {
      source$.next(n);
      source$.next(-n);
      worker.receive(credit(0, 2 * n + 1));
    }
    await play(worker);
    const sent = worker.transcript.flatMap((frame) =>
      frame.type === 'parts' ? frame.runs.flatMap(([, , all]) => all) : [],
    );
    expect(sent).toEqual([0, ...[...Array(4_999).keys()].flatMap((n) => [n + 1, -n - 1])]);
  });

  it('is per task, so other slots continue', async () => {
    const worker = new ManualSolverRuntime((what: string) => (what === 'a' ? new Log().numbers() : what), {
      concurrency: 2,
    }).start();
    worker.receive(task(0, 'a', 1), tasks(1, 'b', 'c'));
    await play(worker);
    expect(transcript(worker)).toEqual(['0+0:0', '1=b', '2=c']);
  });

  it('is not needed for results that were delivered before', async () => {
    const log = new Log();
    const worker = new ManualSolverRuntime(() => log.numbers()).start();
    worker.receive(task(0, 'a', 2, 3));
    await play(worker);
    expect(transcript(worker)).toEqual(['0+0:3 4']);
    expect(log.lines).toEqual(['0', '1', '2', '3', '4']);
  });

  it('skips the single result of a task whose earlier attempt streamed results', async () => {
    const worker = new ManualSolverRuntime((what) => what).start();
    worker.receive(task(0, 'a', 1, 3));
    expect(transcript(worker)).toEqual(['0.']);
  });

  it('counts none of many waits that are shorter than a millisecond', async () => {
    const worker = new ManualSolverRuntime(() => new Log().numbers(100)).start();
    worker.now = 10;
    worker.receive(task(0, 'a', 1));
    await play(worker);
    for (let until = 2; until < 42; until++) {
      worker.now += 0.25;
      worker.receive(credit(0, until));
      await play(worker);
    }
    expect(runningLeases(worker.block)).toEqual([{ tag: 1, since: 20, waitsAfterMs: 0 }]);
  });

  it('pauses the task clock while the task waits for it', async () => {
    const worker = new ManualSolverRuntime(() => new Log().numbers(2)).start();
    worker.now = 10;
    worker.receive(task(0, 'a', 1));
    await play(worker);
    expect(runningLeases(worker.block)).toEqual([{ tag: 1, since: 10, waitsAfterMs: 0 }]);
    worker.now = 500;
    worker.receive(credit(0, 2));
    expect(runningLeases(worker.block)).toEqual([{ tag: 1, since: 500, waitsAfterMs: 0 }]);
    worker.receive(credit(0, 3));
    expect(runningLeases(worker.block)).toEqual([]);
    await play(worker);
    expect(transcript(worker)).toEqual(['0+0:0', '0+1:1', '0.']);
  });
});

describe('time slicing', () => {
  it('a long-running generator yields to the event loop and flushes its results', async () => {
    const worker: ManualSolverRuntime = new ManualSolverRuntime(function* () {
      for (let n = 0; n < 6; n++) {
        worker.now += 2;
        yield n;
      }
    }).start();
    worker.receive(task(0, 'a'));
    expect(transcript(worker)).toEqual(['0+0:0 1']);
    worker.turn();
    expect(transcript(worker)).toEqual(['0+0:0 1', '0+2:2 3']);
    await play(worker);
    expect(transcript(worker)).toEqual(['0+0:0 1', '0+2:2 3', '0+4:4 5', '0.']);
  });

  it('continues with the next task after a task that ended by itself', async () => {
    const worker = new ManualSolverRuntime((what: string) => (what === 'b' ? 'one' : new Log().later(1))).start();
    worker.receive({ ...tasks(0, 'a', 'b', 'c'), credit: 9 });
    await play(worker);
    expect(transcript(worker)).toEqual(['0+0:0', '0.', '1=one', '2+0:0', '2.']);
  });

  it('child tasks are sent with the outcome', async () => {
    const worker = new ManualSolverRuntime(function* (_, { enqueue }) {
      enqueue('x' as never);
      yield 1;
      enqueue('y' as never);
    }).start();
    worker.receive(task(0, 'a'));
    await play(worker);
    expect(worker.outcomes[0]?.children).toEqual([[0, ['x', 'y']]]);
  });
});

describe('failure', () => {
  it.each<[string, () => unknown]>([
    [
      'a generator',
      function* () {
        yield 0;
        throw new RangeError('no more');
      },
    ],
    [
      'an async generator',
      async function* () {
        yield 0;
        throw new RangeError('no more');
      },
    ],
    [
      'an Observable',
      () =>
        concat(
          of(0),
          throwError(() => new RangeError('no more')),
        ),
    ],
  ])('of %s comes after its results', async (_, make) => {
    const worker = new ManualSolverRuntime(make).start();
    worker.receive(task(0, 'a'));
    await play(worker);
    expect(transcript(worker)).toEqual(['0+0:0', '0!']);
    expect(failure(worker)).toMatchObject({ name: 'RangeError', message: 'no more' });
  });

  it.each<[string, () => unknown]>([
    ['an Observable that throws synchronously', () => throwError(() => new Error('no'))],
    [
      'a subscription that throws',
      () => ({
        '@@observable': () => ({
          subscribe: () => {
            throw new Error('no');
          },
        }),
      }),
    ],
    [
      'an iterable that cannot be iterated over',
      () => ({
        [Symbol.asyncIterator]: () => {
          throw new Error('no');
        },
      }),
    ],
  ])('of %s fails the task', async (_, make) => {
    const worker = new ManualSolverRuntime(make).start();
    worker.receive(task(0, 'a'));
    await play(worker);
    expect(transcript(worker)).toEqual(['0!']);
    expect(failure(worker).message).toBe('no');
  });

  it.each([true, false])('to clone a result fails its task (it has ended: %s)', async (ended) => {
    const close = vi.fn();
    const worker = new ManualSolverRuntime(function* (what: string) {
      try {
        yield `${what}1`;
        yield () => what;
        yield `${what}3`;
        if (!ended) for (;;) yield 0;
      } finally {
        close();
      }
    }).start();
    worker.receive(task(0, 'a', 5));
    await play(worker);
    expect(transcript(worker)).toEqual(['0+0:a1', '0!']);
    expect(close).toHaveBeenCalledOnce();
  });
});

describe('cancellation', () => {
  it.each([
    ['generator', (log: Log) => log.numbers()],
    ['async generator', (log: Log) => log.later()],
  ])('closes a %s once', async (_, make) => {
    const log = new Log();
    const worker = new ManualSolverRuntime(() => make(log)).start();
    worker.receive(task(0, 'a', 2));
    await play(worker);
    worker.receive(abort(0), abort(0));
    await play(worker);
    worker.receive(credit(0, 9));
    await play(worker);
    expect(log.lines).toEqual(['0', '1', 'closed']);
    expect(transcript(worker)).toEqual([expect.any(String), '0!']);
    expect(failure(worker)).toBe('given up');
  });

  it('closes a generator in the middle of its work', async () => {
    const log = new Log();
    const worker: ManualSolverRuntime = new ManualSolverRuntime(function* () {
      for (const each of log.numbers()) {
        worker.now += 5;
        yield each;
      }
    }).start();
    worker.receive(task(0, 'a'));
    worker.receive(abort(0));
    await play(worker);
    expect(log.lines).toEqual(['0', 'closed']);
    expect(transcript(worker)).toEqual(['0+0:0', '0!']);
  });

  it('holds the slot until an async generator has finished closing', async () => {
    let release: (value?: unknown) => void = () => undefined;
    const worker = new ManualSolverRuntime(async function* () {
      yield 0;
      await new Promise((resolve) => {
        release = resolve;
      });
      yield 1;
    }).start();
    worker.receive(task(0, 'a'));
    await play(worker);
    worker.receive(abort(0));
    await play(worker);
    expect(transcript(worker)).toEqual(['0+0:0']);
    release();
    await play(worker);
    expect(transcript(worker)).toEqual(['0+0:0', '0!']);
  });

  it('unsubscribes from an Observable once, and from its sources', async () => {
    const closed = vi.fn();
    const source$ = new Subject<number>();
    const worker = new ManualSolverRuntime(
      () => new Observable<number>((to) => source$.subscribe(to).add(closed)),
    ).start();
    worker.receive(task(0, 'a', 1));
    source$.next(1);
    source$.next(2);
    await play(worker);
    worker.receive(abort(0), abort(0));
    await play(worker);
    expect(closed).toHaveBeenCalledOnce();
    expect(source$.observed).toBe(false);
    expect(transcript(worker)).toEqual(['0+0:1 2', '0!']);
  });

  it.each([
    ['Observable that is silent', () => NEVER],
    ['Observable with a timer', () => interval(5)],
    ['promise of a generator', () => settled().then(() => new Log().numbers())],
  ])('of all tasks lets the worker exit: %s', async (_, make) => {
    const worker = new ManualSolverRuntime(make).start();
    worker.receive(task(0, 'a'));
    worker.receive(stopNow);
    await play(worker);
    expect(worker.words.slice(-2)).toEqual(['0!', 'stopped']);
  });

  it('runs the finalizers of an Observable', async () => {
    const closed = vi.fn();
    const worker = new ManualSolverRuntime(() => EMPTY.pipe(finalize(closed))).start();
    worker.receive(task(0, 'a'));
    await play(worker);
    expect(closed).toHaveBeenCalledOnce();
  });
});

it('transfers the listed buffers of a result if they are large', async () => {
  const bytes = new Uint8Array(2 ** 17);
  const worker = new ManualSolverRuntime(function* () {
    yield transfer(0, [new ArrayBuffer(4)]);
    yield transfer(bytes, [bytes.buffer]);
    yield 2;
  }).start();
  worker.receive(task(0, 'a'));
  await play(worker);
  expect(transcript(worker)).toEqual(['0+0:0', `0+1:${bytes}`, '0+2:2', '0.']);
  expect(worker.moved.map((each) => each === bytes.buffer)).toEqual([true]);
});

/** Emits 0, 1 and 2, then completes. */
function subscribeByHand(to: { next(n: number): void; complete(): void }): { unsubscribe(): void } {
  for (const n of [0, 1, 2]) to.next(n);
  to.complete();
  return { unsubscribe: () => undefined };
}

it('sends each result immediately if no memory is shared', () => {
  const source$ = new Subject<number>();
  const worker = new ManualSolverRuntime(() => source$, { workerInit: { shared: undefined } }).start();
  worker.receive(task(0, 'a', 1));
  source$.next(1);
  source$.next(2);
  expect(transcript(worker)).toEqual(['0+0:1', '0+1:2']);
});
