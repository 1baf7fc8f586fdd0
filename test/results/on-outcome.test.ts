import { AsyncLocalStorage } from 'node:async_hooks';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { createPool, type Outcome, pullFrom, solveWith, withPayload, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import type { TaskContext } from 'rearguard/worker';
import { concat, from, lastValueFrom, map, NEVER, Observable, range, Subject, toArray } from 'rxjs';
import { beforeEach, describe, expect, it, type MockInstance, onTestFinished, vi } from 'vitest';
import { fakeTimeForEach, settle, wait } from '../support/fake-time.js';
import { folder, saving } from '../support/journaled.js';
import { collect, counted, stuck } from '../support/pipes.js';
import { latest } from '../support/pools.js';
import { runs, runsMs } from '../support/property-runs.js';
import { outcomesOn, solveOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';
import { waitUntil } from '../support/wait-for.js';
import { spyOnWarnings } from '../support/warnings.js';

fakeTimeForEach();

let warnings: MockInstance;
beforeEach(() => {
  warnings = spyOnWarnings();
});

const NO = new Error('no');
const upTo = (count: number) => Array.from({ length: count }, (_, n) => n);
const echo = inlineWorker((n: number) => n);
const failing = inlineWorker((_: number): number => {
  throw NO;
});
const messageOf = <D>(data: D) => ({ data, ack: vi.fn() });

describe('withPayload', () => {
  it('sends only the payload, and passes the whole message to every option', async () => {
    useBatchesOf(3);
    const messages = ['1', 'no JSON', '3'].map(messageOf);
    const seen = new Set<unknown>();
    const outcomes: Outcome<(typeof messages)[number], number>[] = [];
    const run = collect(
      workerPool({
        scheduler: messages,
        worker: withPayload(
          inlineWorker((n: number) => 2 * n),
          ({ data }: (typeof messages)[number]) => JSON.parse(data) as number,
        ),
        ordered: true,
        retry: 2,
        key: (message) => seen.add(message) && message,
        processResult: (result, message) => seen.add(message) && result,
        deadLetters: { next: ({ task }) => seen.add(task) },
        onOutcome: (outcome) => outcomes.push(outcome),
      }),
    );
    await settle();
    expect(run).toEqual({ values: [2, 6], ending: 'complete' });
    expect(seen).toEqual(new Set(messages));
    expect(outcomes).toMatchObject([
      { status: 'done', value: 2, index: 0, attempts: 1 },
      { status: 'failed', error: { cause: expect.any(SyntaxError) }, attempts: 1 },
      { status: 'done', value: 6 },
    ]);
    for (const [at, { task }] of outcomes.entries()) expect(task).toBe(messages[at]);
  });

  it('does not count a connection that all messages share against the byte limits', async () => {
    const connection = { buffer: new Uint8Array(2 ** 20) };
    const scheduler = from(upTo(500).map((data) => ({ data, connection })));
    const run = collect(
      workerPool({ scheduler, worker: withPayload(echo, ({ data }: { data: number }) => data), queueCapacity: 1 }),
    );
    await settle();
    expect([run.values.length, run.ending]).toEqual([500, 'complete']);
  });

  it.each([
    ['the whole of a large message', 2 ** 20, 2, 70],
    ['a small message as small, whatever its connection holds', 8, 500, 500],
  ])('counts %s against the byte limit', async (_, bytes, least, most) => {
    const connection = { buffer: new ArrayBuffer(128 * 2 ** 20) };
    let pulled = 0;
    function* messages() {
      while (pulled < 500) yield { data: pulled++, body: new ArrayBuffer(bytes), connection };
    }
    const end = stuck();
    const worker = withPayload(inlineWorker(end.pass), ({ data }: { data: number }) => data);
    const run = collect(workerPool({ scheduler: messages(), worker, size: 1, queueCapacity: 1024 }));
    await settle();
    expect(pulled).toBeGreaterThanOrEqual(least);
    expect(pulled).toBeLessThanOrEqual(most);
    end.release();
    await settle();
    expect([run.values.length, run.ending]).toEqual([500, 'complete']);
  });

  it('fails its task if it is async, and leaves no rejection behind', async () => {
    const run = collect(workerPool({ scheduler: [1], worker: withPayload(echo, () => Promise.reject(NO) as never) }));
    await settle();
    expect(String(run.ending)).toContain('payload must be a synchronous function');
  });

  it('that throws lets the caller continue, although the message is redelivered immediately', async () => {
    const messages$ = new Subject<string>();
    let left = 100;
    const onOutcome = () => (--left > 0 ? messages$.next('?') : messages$.complete());
    const run = collect(
      workerPool({ scheduler: messages$, worker: withPayload(echo, (text: string) => JSON.parse(text)), onOutcome }),
    );
    await settle();
    messages$.next('?');
    expect(left).toBe(100);
    await settle();
    expect(run.ending).toBe('complete');
  });

  it('rejects child tasks, and returns their parent', async () => {
    const onOutcome = vi.fn();
    const worker = inlineWorker((n: number, { enqueue }: TaskContext<number>) => void enqueue(n + 1));
    const run = collect(
      workerPool({
        scheduler: [messageOf(1)],
        worker: withPayload(worker, ({ data }: { data: number }) => data),
        onOutcome,
      }),
    );
    await settle();
    expect(run.ending).toMatchObject({ option: 'payload', message: expect.stringContaining('enqueue()') });
    expect(onOutcome.mock.calls).toMatchObject([[{ status: 'cancelled', reason: run.ending }]]);
  });
});

describe('onOutcome', () => {
  const script = fc.record({
    tasks: fc.array(fc.record({ ms: fc.nat(30), fails: fc.boolean(), results: fc.constantFrom(1, 1, 0, 3) }), {
      minLength: 1,
      maxLength: 30,
      size: 'max',
    }),
    ordered: fc.boolean(),
    way: fc.constantFrom('iterator', 'pushed', 'pullFrom'),
    saves: fc.boolean(),
    processConcurrency: fc.integer({ min: 1, max: 3 }),
    queueCapacity: fc.integer({ min: 1, max: 8 }),
    delays: fc.array(fc.nat(20), { minLength: 1 }),
    end: fc.constantFrom(
      'none',
      'drain',
      'cancel',
      'terminate',
      'abort',
      'leave',
      'key',
      'invalid key',
      'abort in key',
      'abort in next',
      'save',
      'hook',
      'stuck',
    ),
    at: fc.nat(150),
  });

  it(
    'is called once per task, and never reports done before the result is saved',
    async () => {
      await fc.assert(
        fc.asyncProperty(script, async ({ tasks, way, saves, delays, end, at, ...options }) => {
          const specs = tasks.map((task, n) => ({ ...task, n, results: saves ? task.results : 1 }));
          const [taken, notified, saved] = [[] as number[], [] as Outcome<{ n: number }, number>[], [] as number[]];
          const problems: string[] = [];
          let [calls, open] = [0, 0];
          const pause = () => {
            const ms = delays[calls++ % delays.length] as number;
            return ms < 5 ? undefined : wait(ms);
          };
          const trips = (where: string, n: number) => {
            if (n !== at % specs.length) return;
            if (end === where) throw NO;
            if (end === `abort in ${where}`) aborter.abort();
          };
          function* messages() {
            for (const data of specs) {
              taken.push(data.n);
              if (way !== 'pushed') trips('next', data.n);
              yield { n: data.n, data, ack: () => undefined };
            }
          }
          async function* several({ n, ms, fails, results }: (typeof specs)[number]) {
            for (let left = results; left > 0; left--) yield await wait(ms).then(() => n);
            if (fails) throw NO;
          }
          const solve = (spec: (typeof specs)[number]) =>
            spec.results === 1 ? wait(spec.ms).then(() => (spec.fails ? Promise.reject(NO) : spec.n)) : several(spec);
          const aborter = new AbortController();
          const source = messages() as Generator<{ n: number; data: (typeof specs)[number] }>;
          const pool$ = workerPool({
            ...options,
            scheduler: { iterator: source, pushed: from(source), pullFrom: pullFrom(source) }[way],
            worker: withPayload(
              inlineWorker<(typeof specs)[number], number>(solve),
              ({ data }: { data: (typeof specs)[number] }) => data,
            ),
            size: 2,
            signal: aborter.signal,
            key: ({ n }) =>
              trips('key', n) ?? (end === 'invalid key' && n === at % specs.length ? Promise.resolve(n) : n),
            ...(saves && {
              processResult(n: number) {
                trips('save', n);
                if (end === 'stuck' && n === at % specs.length) return new Promise<never>(() => undefined);
                return pause()?.then(() => saved.push(n) && n) ?? (saved.push(n) && n);
              },
            }),
            onOutcome(outcome) {
              const { n } = outcome.task;
              notified.push(outcome);
              if (outcome.status === 'cancelled') return pause();
              const { fails, results } = specs[n] as (typeof specs)[number];
              const hasNoKey = end === 'key' && n === at % specs.length;
              const due = !saves || hasNoKey || (fails && results === 1) ? 0 : results;
              if (saved.filter((each) => each === n).length < due) problems.push(`${n} is not saved`);
              if (open >= (options.ordered ? 1 : options.processConcurrency)) problems.push('too many calls');
              trips('hook', n);
              const paused = pause();
              if (paused) open++;
              return paused?.then(() => open--);
            },
          });
          let notifiedAtEnd: number | undefined;
          const ended = () => {
            notifiedAtEnd = notified.length;
          };
          const subscription = pool$.subscribe({ error: ended, complete: ended });
          const ends: Partial<Record<typeof end, () => unknown>> = {
            drain: () => pool$.drain(),
            cancel: () => pool$.drain({ waiting: 'cancel' }),
            terminate: () => pool$.terminate(),
            stuck: () => pool$.terminate(),
            abort: () => aborter.abort(),
            leave: () => subscription.unsubscribe(),
          };
          await vi.advanceTimersByTimeAsync(at);
          await settle(Promise.resolve(ends[end]?.()));

          expect(problems).toEqual([]);
          expect(notified.map(({ task }) => task.n).sort((a, b) => a - b)).toEqual(taken);
          if (end !== 'leave') expect(notifiedAtEnd).toBe(notified.length);
          const settled = notified.filter(({ status }) => status !== 'cancelled');
          const fails = (n: number) => specs[n]?.fails || (end === 'key' && n === at % specs.length);
          for (const { status, task } of settled) expect(status).toBe(fails(task.n) ? 'failed' : 'done');
          if (end === 'none' || end === 'drain' || end === 'key') expect(settled).toHaveLength(taken.length);
          // An offset can be committed at each call.
          if (options.ordered) expect(settled.map(({ task }) => task.n)).toEqual(upTo(settled.length));
          expect(vi.getTimerCount()).toBe(0);
        }),
        runs(1000),
      );
    },
    runsMs(240_000),
  );

  it('reports the attempts, the worker and the times of a task, however it ends', async () => {
    const outcomes: Outcome<string, string>[] = [];
    const solve = async (task: string, { attempt, signal }: TaskContext<string>) => {
      await wait(task === 'aborted' && attempt === 2 ? 1_000 : 100 * attempt, signal);
      if (attempt === 1 || task === 'failed') throw NO;
      return task.toUpperCase();
    };
    const aborter = new AbortController();
    await vi.advanceTimersByTimeAsync(7);
    collect(
      workerPool({
        scheduler: from(['done', 'failed', 'aborted', 'waiting']),
        worker: inlineWorker(solve),
        size: 1,
        retry: 1,
        // With one key, no task is sent in advance.
        key: () => 'same',
        signal: aborter.signal,
        onOutcome: (outcome) => outcomes.push(outcome),
      }),
    );
    await vi.advanceTimersByTimeAsync(900);
    aborter.abort('enough');
    await settle();
    const ended = { attempts: 2, workerId: 1, runTime: 200 };
    const cancelled = { status: 'cancelled', reason: 'enough', workerId: undefined, runTime: 0 };
    const error = expect.objectContaining({ name: 'TaskError', cause: NO });
    expect(outcomes.sort((a, b) => a.index - b.index)).toEqual([
      { ...ended, status: 'done', value: 'DONE', task: 'done', index: 0, waitTime: 100 },
      { ...ended, status: 'failed', error, task: 'failed', index: 1, waitTime: 400 },
      { ...cancelled, task: 'aborted', index: 2, attempts: 1, waitTime: 700 },
      { ...cancelled, task: 'waiting', index: 3, attempts: 0, waitTime: 0 },
    ]);
  });

  it('gets the results of a generator only through processResult', async () => {
    const onOutcome = vi.fn();
    const worker = inlineWorker(function* (n: number) {
      yield n;
    });
    collect(workerPool({ scheduler: [1], worker, onOutcome }));
    await settle();
    expect(onOutcome.mock.calls).toMatchObject([
      [{ status: 'failed', error: { message: expect.stringContaining('onOutcome but no processResult') } }],
    ]);
  });

  it('runs in the context of the subscriber, and its error after the end is a warning', async () => {
    const storage = new AsyncLocalStorage<string>();
    onTestFinished(() => storage.disable());
    const contexts = new Set<unknown>();
    const pool = createPool(
      inlineWorker((n: number) => wait(n)),
      { size: 1 },
    );
    const onOutcome = async ({ status }: Outcome<number, void>) => {
      contexts.add(storage.getStore());
      if (status === 'cancelled') throw NO;
    };
    const subscription = storage.run('mine', () => solveOn(pool, [1, 1, 500, 1, 1], { onOutcome }).subscribe());
    await vi.advanceTimersByTimeAsync(100);
    subscription.unsubscribe();
    await settle(pool.close());
    expect(contexts).toEqual(new Set(['mine']));
    expect(warnings.mock.calls.join()).toMatch(
      /onOutcome callback threw while the job was already ending.*The error: .*no/,
    );
    expect(warnings).toHaveBeenCalledOnce();
  });

  it('gets the abort reason for each cancelled task, even if the subscriber then leaves', async () => {
    const aborter = new AbortController();
    const outcomes: Outcome<number, void>[] = [];
    const signals: AbortSignal[] = [];
    // The first result is being processed, the second waits for that, the third task runs, and the fourth is queued.
    const subscription = workerPool({
      scheduler: [1, 2, 500, 600],
      worker: inlineWorker((ms: number, { signal }) => {
        signals.push(signal);
        return wait(ms, signal);
      }),
      size: 1,
      signal: aborter.signal,
      processResult: () => wait(200),
      onOutcome: (outcome) => outcomes.push(outcome),
    }).subscribe({ error() {} });
    await vi.advanceTimersByTimeAsync(100);
    aborter.abort(NO);
    subscription.unsubscribe();
    await settle();
    const reasons = outcomes.sort((a, b) => a.index - b.index).map((each) => 'reason' in each && each.reason);
    expect(reasons).toEqual([false, NO, NO, NO]);
    // The solver gets a copy.
    expect(signals.map(({ reason }) => reason?.message)).toEqual([undefined, undefined, 'no']);
  });

  it('delays the error of an aborted stream only for stopTimeout if it never returns', async () => {
    const aborter = new AbortController();
    const onOutcome = () => new Promise(() => undefined);
    const run = collect(
      workerPool({ scheduler: [1], worker: echo, signal: aborter.signal, stopTimeout: 500, onOutcome }),
    );
    await vi.advanceTimersByTimeAsync(100);
    aborter.abort(NO);
    await vi.advanceTimersByTimeAsync(499);
    expect(run.ending).toBeUndefined();
    await vi.advanceTimersByTimeAsync(100);
    expect(run.ending).toBe(NO);
  });

  it('cannot commit offsets in order with a dropping overflow strategy', () => {
    const options = { ordered: true, onOutcome: String };
    const scheduler = pullFrom(range(1), { overflow: { strategy: 'drop-oldest' } });
    expect(() => workerPool({ scheduler, worker: echo, ...options })).toThrow('overflow.strategy must be');
  });

  it.each(['directly', 'after an operator'])(
    'loses no value that pullFrom has read when the pool closes: %s',
    async (where) => {
      const [taken, observed] = [[] as number[], [] as number[]];
      async function* popped() {
        for (;;) yield await wait(10).then(() => taken.push(taken.length) - 1);
      }
      const pool = createPool(echo, { size: 1 });
      const source$ =
        where === 'directly'
          ? pullFrom(popped)
          : pullFrom(popped, { onDropped: (n) => observed.push(n) }).pipe(map(Number));
      collect(source$.pipe(solveWith(pool, { onOutcome: ({ task }) => observed.push(task) })));
      await vi.advanceTimersByTimeAsync(55);
      await settle(pool.close());
      expect(observed).toEqual(taken);
    },
  );

  it('is called for tasks that overflow drops, and the status counts tasks that an option rejects', async () => {
    const onOutcome = vi.fn();
    const options = { worker: echo, size: 1, queueCapacity: 1, onOutcome };
    collect(
      workerPool({ ...options, scheduler: pullFrom(range(9), { overflow: { strategy: 'drop-newest', limit: 2 } }) }),
    );
    await settle();
    expect(onOutcome).toHaveBeenCalledTimes(9);
    expect(onOutcome.mock.calls[0]).toMatchObject([{ status: 'cancelled', index: -1, reason: { name: 'AbortError' } }]);
    const refusing$ = workerPool({ ...options, scheduler: [1, 2], priority: () => Number.NaN });
    collect(refusing$);
    await settle();
    expect(latest(refusing$.status$)).toMatchObject({ pulled: 0, dropped: 2 });
  });
});

describe.each(['onOutcome', 'deadLetters'] as const)('failures that wait for %s', (option) => {
  const calling = (take: () => unknown) =>
    option === 'onOutcome' ? { onOutcome: take } : { deadLetters: { next: take } };

  it('are awaited one at a time, and block the scheduler and the end', async () => {
    const [scheduler, held] = [counted(500), stuck<void>()];
    const take = vi.fn(() => held.pass());
    const run = collect(workerPool({ scheduler, worker: failing, size: 1, queueCapacity: 9, ...calling(take) }));
    await settle();
    expect([take.mock.calls.length, run.ending]).toEqual([1, undefined]);
    expect(scheduler.pulled).toBeLessThanOrEqual(20);
    held.release();
    await settle();
    expect([take.mock.calls.length, run.ending]).toEqual([500, 'complete']);
  });

  it('block the scheduler behind a slow task, and are reported in task order', async () => {
    const [scheduler, held, log] = [counted(500), stuck<number>(), [] as string[]];
    const worker = inlineWorker((n: number) => (n === 0 ? held.pass(n) : Promise.reject(NO)));
    const options = { size: 2, queueCapacity: 8, ordered: true, ...calling(() => log.push('call')) };
    collect(workerPool({ scheduler, worker, ...options, processResult: () => log.push('saved') }));
    await settle();
    expect(log).toEqual([]);
    expect(scheduler.pulled).toBeLessThanOrEqual(20);
    held.release();
    await settle();
    expect([log[0], log.length]).toEqual(['saved', option === 'onOutcome' ? 501 : 500]);
  });

  it('end the stream if the call rejects', async () => {
    const run = collect(workerPool({ scheduler: [1], worker: failing, ...calling(() => Promise.reject(42)) }));
    await settle();
    expect(run.ending).toBe(42);
  });
});

it('a dead letter of an unordered stream does not wait for processResult', async () => {
  const worker = inlineWorker((n: number) => (n === 0 ? n : Promise.reject(NO)));
  const deadLetters = { next: vi.fn() };
  const pool$ = workerPool({ scheduler: [0, 1], worker, size: 1, processResult: stuck().pass, deadLetters });
  collect(pool$);
  await settle();
  expect(deadLetters.next).toHaveBeenCalledOnce();
  await settle(pool$.terminate());
});

it('ordered outcomes include failed tasks at their position', async () => {
  const pool = createPool(
    inlineWorker((n: number) => (n === 0 ? wait(50) : Promise.reject(NO))),
    { size: 2 },
  );
  const run = collect(outcomesOn(pool, [0, 1, 2], { ordered: true }));
  await settle(pool.onIdle());
  await settle(pool.close());
  expect(run.values.map(({ status, index }) => `${index} ${status}`)).toEqual(['0 done', '1 failed', '2 failed']);
});

describe('a journal', () => {
  const id = String;
  const journalIn = (path: string, duplicateIds?: 'skip') =>
    fileJournal(join(path, 'journal'), { id, duplicateIds, replay: 'none' });

  it.each([
    [{ onOutcome: String }, { id }, /^duplicateIds must be set .*"redelivered".*"error" or "skip"/],
    [{ worker: withPayload(echo, Number) }, { id }, /^duplicateIds must be "redelivered"/],
    [{ worker: withPayload(echo, Number) }, { id, duplicateIds: 'skip' }, /^duplicateIds must be "redelivered"/],
    [{}, { duplicateIds: 'redelivered' }, /^id must be a function/],
  ] as const)('does not guess whether its tasks are messages (%#)', (options, settings, message) => {
    const journal = fileJournal('unused', { replay: 'none', ...settings });
    expect(() => workerPool({ worker: echo, ...options, scheduler: (from) => [from], journal })).toThrow(message);
  });

  it('rejects a path with a trailing slash', () => {
    expect(() => fileJournal('jobs/', { replay: 'none' })).toThrow(/^path must be .* without a trailing slash/);
  });

  it('rejects a repeated id although onOutcome is set, and reports every task', async () => {
    vi.useRealTimers();
    const [journal, onOutcome] = [
      fileJournal(join(folder(), 'journal'), { id, duplicateIds: 'error', replay: 'none' }),
      vi.fn(),
    ];
    const pool$ = workerPool({ scheduler: from([1, 2, 1]), worker: echo, journal, onOutcome });
    await expect(lastValueFrom(pool$.pipe(saving()))).rejects.toThrow('two tasks have the id');
    expect(onOutcome).toHaveBeenCalledTimes(3);
  });

  it('resumes numbered tasks with onOutcome', async () => {
    vi.useRealTimers();
    const [journal, onOutcome] = [fileJournal(join(folder(), 'journal'), { replay: 'none' }), vi.fn()];
    for (const count of [2, 4])
      await lastValueFrom(
        workerPool({ scheduler: (from) => upTo(count).slice(from), worker: echo, size: 1, journal, onOutcome }).pipe(
          saving(),
        ),
      );
    expect(onOutcome.mock.calls.map(([{ value }]) => value)).toEqual(upTo(4));
  });

  it.each([false, true])('can skip a repeated id (ordered: %s)', async (ordered) => {
    vi.useRealTimers();
    const path = folder();
    const run = (scheduler: number[], duplicateIds?: 'skip') =>
      lastValueFrom(
        workerPool({ scheduler, worker: echo, size: 1, ordered, journal: journalIn(path, duplicateIds) }).pipe(
          saving(),
          toArray(),
        ),
      );
    await expect(run([1, 1])).rejects.toThrow('set duplicateIds');
    expect(await run([1, 2, 1, 2, 3], 'skip')).toEqual([2, 3]);
  });

  it('warns if a push scheduler stops emitting after tasks were skipped', async () => {
    vi.useRealTimers();
    const path = folder();
    const options = { worker: echo, journal: journalIn(path) };
    await lastValueFrom(workerPool({ ...options, scheduler: [1] }).pipe(saving()));
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const passed = vi.fn(id);
    const scheduler = concat(new Observable<number>((out) => out.next(1)), NEVER);
    const pool$ = workerPool({
      ...options,
      journal: fileJournal(options.journal.path, { id: passed, replay: 'none' }),
      scheduler,
    });
    collect(pool$);
    while (passed.mock.calls.length === 0) await new Promise(setImmediate);
    await vi.advanceTimersByTimeAsync(10_000);
    expect(warnings.mock.calls.join()).toContain('option duplicateIds');
    vi.useRealTimers();
    await pool$.terminate();
  });

  it('redelivers a dead letter whose handler had not finished', async () => {
    vi.useRealTimers();
    const options = { scheduler: [1], worker: failing, journal: journalIn(folder()) };
    const next = vi.fn<() => unknown>(() => stuck().pass(0));
    const first$ = workerPool({ ...options, stopTimeout: 1, deadLetters: { next } });
    collect(first$);
    await waitUntil(() => next.mock.calls.length === 1);
    await first$.terminate();
    next.mockImplementation(async () => undefined);
    for (const _ of [1, 2]) await lastValueFrom(workerPool({ ...options, deadLetters: { next } }).pipe(toArray()));
    expect(next).toHaveBeenCalledTimes(2);
  });
});

it.each([false, true])(
  'reports the outcome of a generator only after its results are processed (ordered: %s)',
  async (ordered) => {
    const log: unknown[] = [];
    const pool$ = workerPool({
      scheduler: [0],
      worker: inlineWorker(async function* (_: number) {
        yield* await wait(40).then(() => [300, 100]);
      }),
      size: 1,
      ordered,
      processConcurrency: 4,
      processResult: (ms) => wait(ms).then(() => log.push('result')),
      onOutcome: (outcome) => void log.push(outcome),
    });
    await settle(lastValueFrom(pool$));
    expect(log).toMatchObject(['result', 'result', { status: 'done', attempts: 1, workerId: 1, runTime: 40 }]);
  },
);

it('lets urgent tasks overtake a long queue although onOutcome is set', async () => {
  const worker = inlineWorker((n: number) => wait(100).then(() => n));
  const pool$ = workerPool({ scheduler: upTo(40), worker, size: 1, priority: (n) => n, onOutcome() {} });
  const results = lastValueFrom(pool$.pipe(toArray()));
  await settle(results);
  expect((await results).slice(0, 5)).toContain(39);
});

it('a worker has its next task while deadLetters handles a failure', async () => {
  const inFlight: number[] = [];
  const pool$ = workerPool({
    scheduler: [1, 2, 3],
    worker: inlineWorker((_: number) => Promise.reject(new Error('broken'))),
    size: 1,
    // With one key, no task is sent in advance.
    key: () => 'same',
    deadLetters(): void {
      inFlight.push(pool$.status.inFlight);
    },
  });
  await pool$.forEach(() => {});
  expect(inFlight).toEqual([1, 1, 0]);
});
