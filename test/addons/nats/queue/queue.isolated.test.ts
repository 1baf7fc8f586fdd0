import { writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { headers } from '@nats-io/transport-node';
import {
  batch,
  createPool,
  drainOnSignals,
  mapAsync,
  OptionError,
  PoolClosedError,
  pullFrom,
  saveWith,
  solveWith,
  UnsafePipeError,
  withPayload,
  workerPool,
} from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { createNatsQueue, type NatsQueue, type NatsQueueOptions, type QueueMessage } from 'rearguard/nats';
import { inlineWorker } from 'rearguard/testing';
import { RetryAfterError } from 'rearguard/worker';
import {
  bufferCount,
  concat,
  concatMap,
  connect,
  defer,
  delay,
  filter,
  from,
  lastValueFrom,
  map,
  mergeMap,
  type Observable,
  type OperatorFunction,
  of,
  pipe,
  range,
  Subject,
  share,
  take,
  takeUntil,
  tap,
  throwError,
  toArray,
  windowCount,
} from 'rxjs';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { SIGNALS } from '../../../../src/addons/cli/exit-codes.js';
import { queueCommand } from '../../../../src/addons/cli/nats/queue-command.js';
import { queueOfRun } from '../../../../src/addons/cli/nats/run-on-nats.js';
import { readRunArguments } from '../../../../src/addons/cli/run/run-arguments.js';
import { FetchLoop } from '../../../../src/addons/nats/fetch-loop.js';
import { TicketRelay } from '../../../../src/backpressure/acknowledgement/ticket-relay.js';
import { Money, serializer } from '../../../fixtures/serializer/serializer.mjs';
import { pass, wait } from '../../../support/fake-time.js';
import { folder, saving } from '../../../support/journaled.js';
import { emitSignal } from '../../../support/signals.js';
import { fakeJetStream } from '../fake-jetstream.js';

vi.mock('@nats-io/jetstream', () => ({
  jetstream: ({ js }: { js: unknown }) => js,
  jetstreamManager: async ({ jsm }: { jsm: unknown }) => jsm,
}));

vi.mock('../../../../src/addons/nats/connect.js', async (original) => ({
  ...(await original()),
  dial: async () => server.connection,
}));

const EMPTY = { waiting: 0, active: 0, dead: 0 };
const numbers = (length: number) => Array.from({ length }, (_, n) => n);
const sleeper = (ms: number) => inlineWorker((n: number) => new Promise<number>((done) => setTimeout(done, ms, n)));

let server: ReturnType<typeof fakeJetStream>;
let warnings: string[];
let ends: (() => Promise<unknown>)[];

beforeEach(() => {
  vi.useFakeTimers();
  server = fakeJetStream();
  [warnings, ends] = [[], []];
  vi.spyOn(process, 'emitWarning').mockImplementation((text) => {
    warnings.push(String(text));
  });
});

afterEach(async () => {
  for (const end of ends.reverse()) await after(7_000, end());
  const left = vi.getTimerCount();
  vi.useRealTimers();
  vi.restoreAllMocks();
  expect(left).toBe(0);
});

/** Advances virtual time, then returns the value of the promise. */
async function after<V>(ms: number, promise: Promise<V>): Promise<V> {
  promise.catch(() => undefined);
  await pass(ms);
  return promise;
}

async function queueOf(tasks: number[], more: Partial<NatsQueueOptions<number>> = {}) {
  const queue = createNatsQueue<number>({ connection: server.connection, name: 'q', ...more });
  ends.push(() => queue.close());
  await after(200, queue.addAll(tasks));
  const letters = async () => {
    const all = [];
    for await (const letter of queue.deadLetters()) all.push(letter);
    return all;
  };
  return { queue, counts: () => after(10, queue.counts()), letters: () => after(50, letters()) };
}

function observe<V>(results$: Observable<V>) {
  const seen = { values: [] as V[], end: undefined as unknown };
  const subscription = results$.subscribe({
    next: (value) => seen.values.push(value),
    error: (end) => Object.assign(seen, { end }),
    complete: () => Object.assign(seen, { end: 'complete' }),
  });
  ends.push(async () => subscription.unsubscribe());
  return seen;
}

/** Observes a pipe that has no save of its own. */
const watch = <V>(results$: Observable<V>) => observe(results$.pipe(saving()));

/** Returns the tasks that a new consumer receives. */
async function remainingIn(queue: NatsQueue<number>): Promise<number[]> {
  const run = watch(workerPool({ ...queue.consume(sleeper(1)), size: 1 }));
  await pass(60_000);
  return run.values;
}

it('sets no exit code when close() stops a consumer that has no error callback', async () => {
  const { queue } = await queueOf(numbers(20));
  const pool = createPool(sleeper(100), { size: 1 });
  const { scheduler, worker, ...options } = queue.consume(pool);
  pullFrom(scheduler).pipe(solveWith(worker, options), saving()).subscribe();
  await pass(500);
  await after(10_000, pool.close({ waiting: 'cancel' }));
  expect([process.exitCode, warnings]).toEqual([undefined, [expect.stringMatching(/^The pool was shut down/)]]);
});

it.each([
  ['in a drain is not acknowledged', true, [0]],
  ['outside a drain is acknowledged', false, []],
])('a save after standard output has closed %s', async (_, isDraining, remaining) => {
  const { queue } = await queueOf([0]);
  const pool$ = workerPool({ ...queue.consume(sleeper(1_000), { untilEmpty: true }), size: 1 });
  onTestFinished(drainOnSignals(pool$));
  const run = watch(pool$);
  await pass(500);
  if (isDraining) emitSignal('SIGINT');
  process.stdout.once('error', () => {}).emit('error', Object.assign(new Error('write EPIPE'), { code: 'EPIPE' }));
  await pass(10_000);
  expect(run).toEqual({ values: [0], end: 'complete' });
  // A drain stops watching standard output in real time.
  await setImmediate();
  expect(await remainingIn(queue)).toEqual(remaining);
});

it('returns the tasks of a consumer that leaves 256 at a time', async () => {
  const tasks = numbers(600);
  const { queue } = await queueOf(tasks);
  let held = 0;
  const job = workerPool({ ...queue.consume(inlineWorker((n: number) => n)), size: 1 })
    .pipe(
      tap(() => held++),
      toArray(),
      saving(),
    )
    .subscribe();
  while (held < tasks.length) await pass(100);

  const { publish } = server.js;
  const requests = { open: 0, most: 0 };
  vi.spyOn(server.js, 'publish').mockImplementation((...args) => {
    requests.most = Math.max(requests.most, ++requests.open);
    return publish(...args).finally(() => requests.open--);
  });
  job.unsubscribe();
  await pass(1_000);
  expect(requests).toEqual({ open: 0, most: 256 });
  expect((await remainingIn(queue)).sort((a, b) => a - b)).toEqual(tasks);
});

it('only warns when a signal stops a consumer, and loses no task', async () => {
  const { queue } = await queueOf(numbers(20));
  const pool$ = workerPool({ ...queue.consume(sleeper(100)), size: 1 });
  onTestFinished(drainOnSignals(pool$));
  const run = watch(pool$);
  await pass(500);
  emitSignal('SIGTERM');
  await pass(10_000);
  expect([run.end, warnings]).toEqual(['complete', [expect.stringContaining('shut down before all tasks had run')]]);
  const remaining = await remainingIn(queue);
  expect(remaining).not.toEqual([]);
  expect([...run.values, ...remaining].sort((a, b) => a - b)).toEqual(numbers(20));
});

it('holds one long task for each slot, and keeps it beyond ackWait', async () => {
  const { queue, counts } = await queueOf(numbers(6), { ackWait: 500 });
  const runs = [2, 3].map((size) => watch(workerPool({ ...queue.consume(sleeper(4_000)), size })));
  await pass(3_000);
  expect(await counts()).toEqual({ ...EMPTY, waiting: 1, active: 5 });
  await pass(6_000);
  expect(runs.flatMap(({ values }) => values).sort()).toEqual(numbers(6));
  expect([await counts(), warnings]).toEqual([EMPTY, []]);
});

it('does not poll while it waits in a fetch', async () => {
  const { queue } = await queueOf([]);
  const run = watch(workerPool({ ...queue.consume(sleeper(1)), size: 1 }));
  await pass(3_000);
  const wake = vi.spyOn(FetchLoop.prototype, 'wake');
  await pass(10_000);
  expect(wake.mock.calls.length).toBeLessThan(20);
  await after(200, queue.add(1));
  expect(run.values).toEqual([1]);
});

it('fetches larger batches as tasks finish faster, up to the capacity of the pool', async () => {
  const { queue } = await queueOf(numbers(1_000));
  const worker = inlineWorker((n: number) => n);
  const run = watch(workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 1, queueCapacity: 99 }));
  await pass(3_000);
  expect(run).toEqual({ values: numbers(1_000), end: 'complete' });
  expect(server.fetches[0]).toBe(1);
  expect(Math.max(...server.fetches)).toBeGreaterThan(50);
  expect(Math.max(...server.fetches)).toBeLessThanOrEqual(100);
});

it('leaves no worker idle for a task that waits for its retry', async () => {
  const { queue } = await queueOf([0, 1]);
  const worker = inlineWorker((n: number) => n || Promise.reject(new Error('later')));
  const run = watch(workerPool({ ...queue.consume(worker), size: 1, retry: { count: 1, delay: 60_000 } }));
  await pass(1_000);
  expect(run.values).toEqual([1]);
});

it('does not count a RetryAfterError against the retries of a redelivered task', async () => {
  const { queue } = await queueOf([1]);
  const errors = [new RetryAfterError(5), new RetryAfterError(5), new Error('first'), new Error('second')];
  const worker = inlineWorker((n: number) => (errors.length > 0 ? Promise.reject(errors.shift()) : n));
  const run = watch(workerPool({ ...queue.consume(worker), size: 1, retry: 2 }));
  await pass(5_000);
  expect(run.values).toEqual([1]);
});

it('acknowledges a task only after its result was consumed', async () => {
  const { queue, counts } = await queueOf([7]);
  const pool = createPool(sleeper(1), { size: 1 });
  ends.push(() => pool.close());
  const { scheduler, worker, onOutcome } = queue.consume(pool);
  watch(
    pullFrom(scheduler).pipe(
      solveWith(worker, { onOutcome, processResult: () => new Promise((saved) => setTimeout(saved, 2_000)) }),
    ),
  );
  await pass(1_500);
  expect(await counts()).toEqual({ ...EMPTY, active: 1 });
  await pass(1_000);
  expect(await counts()).toEqual(EMPTY);
});

it.each<[string, OperatorFunction<unknown, unknown>]>([
  ['batch', batch({ count: 2, time: 10 })],
  ['tap', tap(() => undefined)],
  ['mapAsync', mapAsync((message) => message)],
])('errors, and takes no task, if %s is between the queue and its pool', async (_, operator) => {
  const { queue, counts } = await queueOf([1, 2, 3]);
  const { scheduler, worker, onOutcome } = queue.consume(sleeper(1));
  const messages$ = pullFrom(scheduler).pipe(operator) as Observable<QueueMessage<number>>;
  const run = watch(messages$.pipe(solveWith(worker, { size: 1, onOutcome })));
  await pass(1_000);
  expect(run.end).toBeInstanceOf(OptionError);
  expect(run.end).toHaveProperty('message', expect.stringContaining('after that pool'));
  expect(await counts()).toEqual({ ...EMPTY, waiting: 3 });
});

const inQueue = () =>
  (server.streams.get('RG_q_TASKS')?.messages ?? []).map(({ data }) => Number(Buffer.from(data).toString()));

it.for([
  { via: 'workerPool', ordered: false },
  { via: 'workerPool', ordered: true },
  { via: 'solveWith', ordered: false },
  { via: 'solveWith', ordered: true },
])('holds buffered tasks for a slow save, and requeues them when the pipe ends: %o', async ({ via, ordered }) => {
  const { queue } = await queueOf(numbers(60), { ackWait: 500 });
  const pool = createPool(sleeper(1), { size: 2 });
  ends.push(() => pool.close());
  const { scheduler, worker, ...options } = {
    ...queue.consume(via === 'solveWith' ? pool : sleeper(1), { untilEmpty: true }),
    ordered,
  };
  const results$ =
    via === 'solveWith'
      ? pullFrom(scheduler).pipe(solveWith(worker, options))
      : workerPool({ ...options, scheduler, worker, size: 2 });
  const save = saveWith((n: number) => wait(3_000).then(() => n), { concurrency: 1 });
  const saved = await after(19_000, lastValueFrom(results$.pipe(save, take(5), toArray())));
  expect(inQueue()).toEqual(numbers(60).filter((n) => !saved.includes(n)));
  const rest = watch(
    workerPool({
      ...queue.consume(sleeper(1)),
      size: 2,
      worker: withPayload(sleeper(1), (m: { deliveries: number }) => m.deliveries),
    }),
  );
  await pass(400);
  expect([rest.values.length, Math.max(...rest.values), warnings]).toEqual([55, 2, []]);
});

it.for(['take', 'saveWith', 'terminate', 'close'])('requeues tasks whose results are dropped: %s', async (how) => {
  const { queue } = await queueOf(numbers(60), { ackWait: 3_600_000 });
  const pool$ = workerPool({ ...queue.consume(sleeper(1)), size: 2 });
  const save = saveWith((n: number) => wait(1_000).then(() => n), { concurrency: 1 });
  const first =
    how === 'take' ? watch(pool$.pipe(take(5))) : observe(pool$.pipe(save, take(how === 'saveWith' ? 5 : 60)));
  await pass(5_500);
  await after(2_000, how === 'close' ? queue.close() : pool$.terminate());
  const rest = watch(workerPool({ ...(await queueOf([])).queue.consume(sleeper(1)), size: 2 }));
  await pass(1_000);
  expect(new Set([...first.values, ...rest.values])).toEqual(new Set(numbers(60)));
  expect(first.values.length + rest.values.length).toBeLessThanOrEqual(61);
  expect(inQueue()).toEqual([]);
});

it('acknowledges a task with streaming results after the last of them', async () => {
  const { queue } = await queueOf([7]);
  const worker = inlineWorker(function* (n: number) {
    yield* [n, n, n];
  });
  const pool$ = workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 1, processResult: async (n) => n });
  const run = observe(pool$.pipe(saveWith(() => wait(2_000), { concurrency: 1 })));
  await pass(5_500);
  expect(inQueue()).toEqual([7]);
  await pass(1_000);
  expect([inQueue(), run.end]).toEqual([[], 'complete']);
});

it.for([1, 2])('ends when the queue is empty although operators buffer results: %i consumers', async (count) => {
  const { queue } = await queueOf(numbers(9), { ackWait: 3_000 });
  const runs = numbers(count).map(() =>
    observe(
      workerPool({ ...queue.consume(sleeper(50), { untilEmpty: true }), size: 1 }).pipe(
        filter((n) => n < 7),
        bufferCount(100),
        saveWith(async (rows) => rows),
      ),
    ),
  );
  await pass(400);
  expect(inQueue()).toEqual(numbers(9));
  await pass(count === 1 ? 1_500 : 7_000);
  expect(runs.flatMap(({ values }) => values.flat()).sort()).toEqual(numbers(7));
  expect([inQueue(), runs.map(({ end }) => end)]).toEqual([[], runs.map(() => 'complete')]);
});

it('keeps the tasks of an open batch in the queue, and saves them as soon as nothing else is left', async () => {
  const { queue } = await queueOf(numbers(9), { ackWait: 3_600_000 });
  const pool$ = workerPool({ ...queue.consume(sleeper(50), { untilEmpty: true }), size: 1 });
  const run = observe(
    pool$.pipe(
      batch({ count: 5 }),
      saveWith(async (rows) => rows),
    ),
  );
  await pass(440);
  expect(inQueue()).toEqual([5, 6, 7, 8]);
  await pass(2_000);
  expect([run.values.join(' '), run.end, inQueue()]).toEqual(['0,1,2,3,4 5,6,7,8', 'complete', []]);
});

it('requeues the tasks of an open batch on unsubscription', async () => {
  const { queue, counts } = await queueOf(numbers(2), { ackWait: 3_600_000 });
  const pool$ = workerPool({ ...queue.consume(sleeper(1)), size: 1 });
  const subscription = pool$.pipe(batch({ count: 3 }), saveWith(String)).subscribe();
  await pass(500);
  expect(await counts()).toEqual({ ...EMPTY, active: 2 });
  subscription.unsubscribe();
  expect(await remainingIn(queue)).toEqual(numbers(2));
});

it('fills a batch that is larger than its prefetch, and gets the tasks of a failed batch back', async () => {
  const { queue, counts } = await queueOf(numbers(900), { ackWait: 3_600_000 });
  const saved: number[] = [];
  const save = vi.fn(async (rows: number[]) => saved.push(...rows)).mockRejectedValueOnce(new Error('unavailable'));
  const saved$ = workerPool({ ...queue.consume(sleeper(1)), size: 1 }).pipe(batch({ count: 300 }), saveWith(save));
  await expect(after(5_000, lastValueFrom(saved$))).rejects.toThrow('unavailable');
  observe(saved$);
  await pass(10_000);
  expect([saved.sort((a, b) => a - b), await counts()]).toEqual([numbers(900), EMPTY]);
});

it('ends the isolation of a suspect whose result waits in an open batch', async () => {
  const { queue } = await queueOf([0], { maxDeliveries: 2, ackWait: 3_600_000 });
  for (const stored of server.streams.get('RG_q_TASKS')?.messages ?? []) stored.deliveries = 5;
  const pool$ = workerPool({ ...queue.consume(sleeper(1)), size: 1 });
  const run = observe(
    pool$.pipe(
      batch({ count: 2 }),
      saveWith(async (rows) => rows),
    ),
  );
  await pass(100);
  await after(5_000, queue.add(1));
  expect([run.values, inQueue()]).toEqual([[[0, 1]], []]);
});

it('returns the unsaved tasks to the queue when takeUntil ends the pipe before its save', async () => {
  const { queue } = await queueOf(numbers(20), { ackWait: 3_600_000 });
  const stop$ = new Subject<void>();
  const saved: number[] = [];
  async function saveUntil(last?: number): Promise<void> {
    const pool$ = workerPool({ ...queue.consume(sleeper(1), { untilEmpty: true }), size: 1 });
    const save = async (n: number) => {
      await wait(100);
      saved.push(n);
    };
    const stopAtLast = tap(() => saved.at(-1) === last && stop$.next());
    await lastValueFrom(pool$.pipe(takeUntil(stop$), saveWith(save, { concurrency: 1 }), stopAtLast));
  }
  await after(2_000, saveUntil(5));
  const resumed = saveUntil();
  await pass(10_000);
  expect([saved.toSorted((a, b) => a - b), inQueue()]).toEqual([numbers(20), []]);
  await resumed;
});

it('finishes its task during a drain, and requeues messages from a pending fetch', async () => {
  const { queue } = await queueOf([0], { ackWait: 3_600_000 });
  const pool$ = workerPool({ ...queue.consume(sleeper(500)), size: 2 });
  const first = watch(pool$);
  await pass(100);
  await after(2_000, Promise.all([pool$.drain(), queue.add(1)]));
  const second = watch(workerPool({ ...queue.consume(sleeper(1)), size: 1 }));
  await pass(100);
  expect([first.values, second.values]).toEqual([[0], [1]]);
});

it.for(['terminate', 'signal', 'close'])('does not dead-letter a task that was only requeued: %s', async (how) => {
  const options = { maxDeliveries: 2, ackWait: 3_600_000 };
  const { queue, counts } = await queueOf([0, 1], options);
  for (const _ of numbers(4)) {
    const [own, stop] = [(await queueOf([], options)).queue, new AbortController()];
    const pool$ = workerPool({ ...own.consume(sleeper(1_000)), size: 3, signal: stop.signal });
    watch(pool$);
    await pass(100);
    if (how === 'signal') stop.abort(new Error('a new version'));
    await after(2_000, how === 'close' ? own.close() : pool$.terminate());
  }
  const run = watch(workerPool({ ...queue.consume(sleeper(1)), size: 2 }));
  await pass(1_000);
  expect([run.values, await counts()]).toEqual([[0, 1], EMPTY]);
  expect(server.streams.get('RG_q_DEAD')?.messages).toEqual([]);
});

it.for(['terminate', 'reason', 'signal', 'close', 'unsubscribe', 'saving', 'late'])(
  'runs tasks side by side after orderly stops: %s',
  async (how) => {
    const options = { maxDeliveries: 2, ackWait: 3_600_000 };
    const { queue } = await queueOf([0, 1, 2], options);
    for (const _ of numbers(3)) {
      const [own, stop] = [(await queueOf([], options)).queue, new AbortController()];
      const pool$ = workerPool({ ...own.consume(sleeper(how === 'saving' ? 1 : 1_000)), size: 3, signal: stop.signal });
      const subscription = pool$.pipe(saveWith(() => wait(1_000))).subscribe({ error: () => undefined });
      const { length } = server.fetches;
      while (server.fetches.length === length) await pass(1);
      if (how !== 'late') await pass(100);
      if (how === 'signal') stop.abort(new Error('a new version'));
      else if (how === 'unsubscribe' || how === 'saving') subscription.unsubscribe();
      else if (how === 'close') void own.close();
      else void pool$.terminate(how === 'reason' ? new Error('a new version') : undefined);
      await pass(2_000);
    }
    const run = watch(workerPool({ ...queue.consume(sleeper(1_000)), size: 3 }));
    await pass(1_500);
    expect(run.values).toEqual([0, 1, 2]);
    // Only a nak with a delay survives a change of leader.
    expect([...server.replies].filter((reply) => reply.startsWith('-NAK'))).toEqual(['-NAK {"delay":1000000}']);
  },
);

it('dead-letters a task whose key throws at its first delivery, and goes on', async () => {
  const { queue, letters } = await queueOf([0, 1, 2]);
  const key = ({ data }: { data: number }) => {
    if (data === 1) throw new Error('no key');
    return data;
  };
  const run = watch(workerPool({ ...queue.consume(sleeper(1), { untilEmpty: true }), size: 1, retry: 3, key }));
  await pass(4_000);
  expect(run).toMatchObject({ end: 'complete', values: [0, 2] });
  expect(await letters()).toMatchObject([{ data: 1, error: { message: 'no key' }, deliveries: 1 }]);
});

it('dead-letters a task that fails every stream, but not the tasks that ran with it', async () => {
  const { queue, letters } = await queueOf([0, 1, 2], { maxDeliveries: 2 });
  const worker = inlineWorker(async (n: number, { reportProgress }) => {
    reportProgress(n);
    await wait(10);
    return n;
  });
  const onProgress = (n: unknown) => {
    if (n === 1) throw new Error('no progress');
  };
  const runs = [];
  for (const _ of numbers(3)) {
    runs.push(watch(workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 3, onProgress })));
    await pass(4_000);
  }
  expect(runs.at(-1)?.end).toBe('complete');
  expect(runs.flatMap(({ values }) => values).sort()).toEqual([0, 2]);
  expect(await letters()).toMatchObject([{ data: 1, error: { message: 'no progress' }, deliveries: 2 }]);
});

/** Consumes a queue again and again, with a `processResult` that throws for task 1. Returns how each run has ended. */
async function runsWithFailingCallback(queue: NatsQueue<number>, thrown: () => unknown, maxRuns: number) {
  const processResult = (n: number) => {
    if (n === 1) throw thrown();
    return n;
  };
  const ends: unknown[] = [];
  while (ends.length < maxRuns && ends.at(-1) !== 'complete') {
    const run = watch(workerPool({ ...queue.consume(sleeper(1), { untilEmpty: true }), size: 4, processResult }));
    await pass(8_000);
    ends.push(run.end);
  }
  return ends;
}

it.for([
  ['an error', () => new Error('no save')],
  ['an abort of its own', () => new DOMException('no save', 'AbortError')],
  ["an error of Rearguard's", () => new OptionError('size', 0, 'no save')],
] as const)('dead-letters only the task whose processResult throws %s, at maxDeliveries', async ([, thrown]) => {
  const { queue, counts, letters } = await queueOf(numbers(4), { maxDeliveries: 3 });
  const ends = await runsWithFailingCallback(queue, thrown, 10);
  expect(ends).toMatchObject([{ message: 'no save' }, { message: 'no save' }, { message: 'no save' }, 'complete']);
  expect(await counts()).toEqual({ ...EMPTY, dead: 1 });
  expect(await letters()).toMatchObject([{ data: 1, deliveries: 3 }]);
});

it('blames no task if processResult uses a pool that is closed', async () => {
  const thrown = () => new PoolClosedError('stopped');
  const { queue, letters } = await queueOf(numbers(4), { maxDeliveries: 3 });
  expect(await runsWithFailingCallback(queue, thrown, 6)).toMatchObject(Array(6).fill({ message: 'stopped' }));
  expect(await letters()).toEqual([]);
  expect(await remainingIn(queue)).toContain(1);
});

it('blames no task that has succeeded if onOutcome throws afterwards', async () => {
  const { queue, letters } = await queueOf([0], { maxDeliveries: 2 });
  for (const _ of numbers(4)) {
    const options = queue.consume(sleeper(1));
    const onOutcome: typeof options.onOutcome = async (outcome) => {
      await options.onOutcome(outcome);
      throw new Error('no metrics');
    };
    const run = watch(workerPool({ ...options, size: 1, onOutcome }));
    await pass(8_000);
    expect(run.end).toMatchObject({ message: 'no metrics' });
  }
  expect(await letters()).toEqual([]);
});

it('returns the other tasks at once if one processResult throws while another hangs', async () => {
  const { queue } = await queueOf(numbers(8));
  const processResult = (n: number) =>
    n === 1 ? wait(500).then(() => Promise.reject(new Error('no save'))) : new Promise(() => {});
  watch(workerPool({ ...queue.consume(sleeper(1)), size: 8, processResult, processConcurrency: 2 }));
  await pass(2_000);
  const next = watch(workerPool({ ...queue.consume(sleeper(1)), size: 1 }));
  await pass(500);
  expect(next.values.sort()).toEqual([1, 2, 3, 4, 5, 6, 7]);
});

it('keeps no ticket of a task that has gone back to the queue for a retry', async () => {
  const { queue, counts } = await queueOf(numbers(20));
  const worker = inlineWorker((n: number) => {
    if (!toFail.delete(n)) return n;
    throw new Error('once');
  });
  const toFail = new Set(numbers(20).filter((n) => n % 2));
  const receive = vi.spyOn(TicketRelay.prototype, 'receive');
  const run = watch(workerPool({ ...queue.consume(worker), size: 1, retry: 1 }));
  await pass(20_000);
  expect(run.values.sort((a, b) => a - b)).toEqual(numbers(20));
  expect(await counts()).toEqual(EMPTY);
  // A ticket that stays shows only as memory, which a consumer that runs for weeks would run out of.
  expect(receive.mock.contexts[0]).toHaveProperty('inputs', new Map());
});

it('dead-letters a task whose consumer crashed while it ran in isolation', async () => {
  const { queue, letters } = await queueOf([0], { maxDeliveries: 2, ackWait: 3_600_000 });
  for (const _ of numbers(3)) {
    watch(workerPool({ ...queue.consume(sleeper(1_000)), size: 1 }));
    await pass(100);
    for (const stored of server.streams.get('RG_q_TASKS')?.messages ?? []) stored.dueAt = 0;
  }
  expect(await letters()).toMatchObject([{ data: 0, error: { name: 'ConsumerLostError' }, deliveries: 3 }]);
});

it('keeps failed and undecodable tasks so that they can be retried', async () => {
  const { queue, counts, letters } = await queueOf([1]);
  await after(10, server.js.publish('rg.q.tasks', '{'));
  const worker = inlineWorker((_: number) => Promise.reject('no'));
  watch(workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 1 }));
  await pass(3_000);
  const [failed, broken] = (await letters()).sort((a, b) => (b.data ?? 0) - (a.data ?? 0));
  expect([failed?.error.message, broken?.error.name]).toEqual([expect.stringContaining('no'), 'SyntaxError']);
  expect(warnings).toEqual([1, 2].map((n) => expect.stringContaining(`Task ${n} of the queue q has failed`)));
  await after(50, Promise.all([failed?.retry(), broken?.remove()]));
  expect(await counts()).toEqual({ ...EMPTY, waiting: 1 });
});

it('describes its messages and a dead letter', async () => {
  const { queue, letters } = await queueOf([]);
  const own = headers();
  own.set('Tenant', 'north');
  await after(200, queue.counts());
  await after(10, server.js.publish('rg.q.tasks', '8', { headers: own }));
  await after(10, server.js.publish('rg.q.tasks', '7'));
  const cause = new AggregateError([Object.assign(new RangeError('refused'), { code: 7 })], 'all failed');
  const thrown = Object.assign(new TypeError('x'.repeat(1_001), { cause }), { code: 'E_LONG' });
  const worker = inlineWorker((n: number) => (n === 7 ? n : Promise.reject(thrown)));
  const seen: unknown[] = [];
  const see = ({ data, subject, sequence, deliveries, headers }: QueueMessage<number>) =>
    seen.push([data, subject, sequence, deliveries, headers?.get('Tenant')]);
  let failedAt = 0;
  const deadLetters = ({ task }: { task: QueueMessage<number> }) => {
    see(task);
    failedAt = Date.now();
  };
  const processResult = (_: number, message: QueueMessage<number>) => see(message);
  watch(workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 1, retry: 1, processResult, deadLetters }));
  await pass(3_000);
  expect(seen).toEqual([
    [8, 'rg.q.tasks', 1, 2, 'north'],
    [7, 'rg.q.tasks', 2, 1, undefined],
  ]);
  expect(await letters()).toMatchObject([
    {
      // The server takes 1 ms to store it.
      time: new Date(failedAt + 1),
      machine: hostname(),
      data: 8,
      bytes: Buffer.from('8'),
      deliveries: 2,
      error: {
        name: 'TypeError',
        message: expect.stringMatching(/^x{100,1000}$/),
        code: 'E_LONG',
        stack: expect.stringMatching(/^TypeError: x+\n +at .*queue\.isolated\.test/),
        cause: {
          name: 'AggregateError',
          message: 'all failed',
          errors: [{ name: 'RangeError', message: 'refused', code: 7 }],
        },
      },
    },
  ]);
});

it.for([
  ['TaskTimeoutError', { timeout: 50 }, []],
  ['WorkerLostError', { maxCrashes: 1 }, [{ worker: 1, direction: 'from-worker', frame: 2, do: 'crash' }]],
] as const)('stores a %s in the dead letter', async ([name, options, faults]) => {
  const { queue, letters } = await queueOf([100]);
  const worker = inlineWorker((ms: number) => wait(ms), {}, { faults });
  watch(workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 1, ...options }));
  await pass(3_000);
  expect(await letters()).toMatchObject([{ data: 100, error: { name } }]);
});

it('warns only once that the server is not responding', async () => {
  const { queue } = await queueOf([]);
  const flush = vi.spyOn(server.connection, 'flush').mockRejectedValue(new Error('disconnected'));
  server.isDown = true;
  const added = queue.add(1);
  await pass(20_000);
  expect(warnings).toEqual([expect.stringContaining('NATS server at fake:4222 has not responded')]);
  server.isDown = false;
  flush.mockRestore();
  await after(5_000, added);
});

it('warns of an outage within 5 s, recovers, and does not repeat a task that is still running', async () => {
  const { queue } = await queueOf([0], { ackWait: 4_000 });
  const run = watch(workerPool({ ...queue.consume(sleeper(12_000)), size: 4 }));
  await pass(100);
  server.isDown = true;
  const added = queue.add(1);
  await pass(5_000);
  expect(warnings).toEqual([expect.stringMatching(/^Cannot .* the queue q at fake:4222/)]);
  server.isDown = false;
  await pass(5_050);
  for (const stored of server.streams.get('RG_q_TASKS')?.messages ?? []) stored.dueAt = 0;
  await after(30_000, added);
  expect(run.values).toEqual([0, 1]);
});

it('keeps a task if a shutdown cuts a pool in its processResult short', async () => {
  const { queue } = await queueOf([0]);
  const pool = createPool(sleeper(10), { size: 1, queueCapacity: 2 });
  const processResult = () =>
    pullFrom(numbers(20)).pipe(
      solveWith(pool),
      tap((part) => part === 5 && void pool.close()),
    );
  const run = watch(workerPool({ ...queue.consume(sleeper(10)), size: 1, processResult }));
  await pass(3_000);
  expect(run.end).toMatchObject({ code: 'REARGUARD_POOL_CLOSED_ERROR' });
  expect(await remainingIn(queue)).toEqual([0]);
});

it('keeps a task if a shutdown cuts short a pool that its saveWith call has wrapped', async () => {
  const { queue } = await queueOf([0]);
  const pool = createPool(sleeper(10), { size: 1, queueCapacity: 2 });
  const parts$ = defer(() => pullFrom(numbers(20)).pipe(solveWith(pool, { onInterrupted() {} })));
  const job$ = workerPool({ ...queue.consume(sleeper(10)), size: 1, onInterrupted() {} });
  const stop = tap((part) => part === 5 && void Promise.all([job$.drain(), pool.close()]));
  const run = observe(
    job$.pipe(
      saveWith(() => parts$),
      stop,
    ),
  );
  await pass(3_000);
  expect([run.end, await remainingIn(queue)]).toEqual(['complete', [0]]);
});

it.each<[string, OperatorFunction<number, unknown>]>([
  ['a subscriber', map(Number)],
  ['a save in mapAsync', mapAsync(String)],
  ['a saveWith in concatMap', concatMap((n) => of(n).pipe(saveWith(String)))],
  ['a saveWith behind a Subject', connect((shared$) => shared$.pipe(saveWith(String)))],
  ['a second saveWith behind share', pipe(saveWith(String), share(), saveWith(String))],
  ['delay', pipe(map(Number), delay(5), saveWith(String))],
  ['share', pipe(share(), saveWith(String))],
  ['a save in concatMap', concatMap((n) => wait(5).then(() => n))],
  ['windows', pipe(windowCount(3), mergeMap(toArray()), saveWith(String))],
  [
    'a later stage that has dead letters',
    saveWith(() => Promise.reject(new UnsafePipeError()), { retry: 2, deadLetters() {} }),
  ],
])('refuses %s without counting that against the tasks', async (_, consume) => {
  const { queue, counts } = await queueOf(numbers(3), { maxDeliveries: 2 });
  for (const _ of numbers(5)) {
    const refused = workerPool({ ...queue.consume(sleeper(1)), size: 1 }).pipe(consume);
    // A pipe that is accepted never ends, so waiting for its end would hang the test.
    const error = vi.fn();
    const subscription = refused.subscribe({ next() {}, error });
    ends.push(async () => subscription.unsubscribe());
    await pass(2_000);
    expect(error.mock.calls).toMatchObject([[{ code: 'REARGUARD_UNSAFE_PIPE_ERROR' }]]);
  }
  expect([(await remainingIn(queue)).sort(), await counts()]).toEqual([numbers(3), EMPTY]);
});

it.for(['mapAsync', 'a loop', 'a loop after mapAsync', 'processResult', 'onOutcome'])(
  'refuses a job that saves in %s and has no saveWith, and keeps its tasks',
  async (how) => {
    const { queue, counts } = await queueOf(numbers(3), { maxDeliveries: 2 });
    const save = async (n: number) => n;
    async function runJob(): Promise<unknown> {
      const consumer = queue.consume(sleeper(1), { untilEmpty: true });
      const pool$ = workerPool({
        ...consumer,
        size: 1,
        processResult: how === 'processResult' ? save : undefined,
        onOutcome: how === 'onOutcome' ? (outcome) => consumer.onOutcome(outcome) : consumer.onOutcome,
      });
      const results$ = how.endsWith('mapAsync') ? pullFrom(pool$.pipe(mapAsync(save))) : pool$;
      if (!how.startsWith('a loop')) return lastValueFrom(results$);
      for await (const n of results$) await save(n);
      return undefined;
    }
    // More refusals than `maxDeliveries` make no dead letter.
    for (const _ of numbers(5)) {
      await expect(after(2_000, runJob())).rejects.toMatchObject({
        name: 'UnsafePipeError',
        message: expect.stringContaining('cannot tell when a result is saved'),
      });
      expect(inQueue()).toEqual(numbers(3));
    }
    expect([(await remainingIn(queue)).sort(), await counts()]).toEqual([numbers(3), EMPTY]);
  },
);

it('refuses a saveWith that tap feeds through a Subject, although a visible one comes before it', async () => {
  const { queue } = await queueOf(numbers(3));
  const results$ = new Subject<number>();
  observe(results$.pipe(saveWith(() => wait(100))));
  const error = vi.fn();
  const pool$ = workerPool({ ...queue.consume(sleeper(1), { untilEmpty: true }), size: 1 });
  pool$
    .pipe(
      saving(),
      tap((n) => results$.next(n)),
    )
    .subscribe({ error });
  await pass(2_000);
  expect(error.mock.calls).toMatchObject([[{ name: 'UnsafePipeError', message: expect.stringContaining('Subject') }]]);
  expect(inQueue()).toEqual(numbers(3));
});

it('acknowledges a task after the last saveWith, and neither after an earlier one nor after a later mapAsync', async () => {
  const { queue } = await queueOf([7]);
  const slowly = (n: number) => wait(1_000).then(() => n);
  const pool$ = workerPool({ ...queue.consume(sleeper(1), { untilEmpty: true }), size: 1 });
  const run = observe(pool$.pipe(saveWith(slowly), mapAsync(slowly), saveWith(slowly), mapAsync(slowly)));
  await pass(2_900);
  expect(inQueue()).toEqual([7]);
  await pass(600);
  expect([inQueue(), run.values]).toEqual([[], []]);
  await pass(3_000);
  expect(run).toEqual({ values: [7], end: 'complete' });
});

it('keeps a task that the first saveWith has saved if the last one fails', async () => {
  const { queue } = await queueOf([5]);
  const first = vi.fn((n: number) => n);
  const pool$ = workerPool({ ...queue.consume(sleeper(1)), size: 1 });
  const run = observe(pool$.pipe(saveWith(first), saveWith(failForFive)));
  await pass(2_000);
  expect([first.mock.calls.length, run.end]).toMatchObject([1, { message: 'unavailable' }]);
  expect(await remainingIn(queue)).toEqual([5]);
});

it('lets a loop read the results after saveWith', async () => {
  const { queue, counts } = await queueOf(numbers(3));
  const pool$ = workerPool({ ...queue.consume(sleeper(1), { untilEmpty: true }), size: 1 });
  const seen: number[] = [];
  async function read(): Promise<void> {
    for await (const n of pullFrom(pool$.pipe(saveWith((n) => n)))) seen.push(n);
  }
  await after(2_000, read());
  expect([seen, await counts()]).toEqual([numbers(3), EMPTY]);
});

const MAX_WAITING = 100_000;
const identityWorker = () => inlineWorker((n: number) => n);

/** Adds tasks at the pace of a quick consumer, because the fake server is slow to delete from a long queue. */
async function feed(count: number): Promise<void> {
  // The consumer creates the stream.
  await pass(100);
  for (let from = 0; from < count; from += 1_000) {
    for (let n = from; n < Math.min(from + 1_000, count); n++) server.store('rg.q.tasks', String(n));
    await pass(100);
  }
  await pass(3_000);
}

it('refuses a pipe once 100,000 results wait before saveWith, and acknowledges none of them', async () => {
  const { queue } = await queueOf([], { ackWait: 3_600_000 });
  // Each task that returns to the queue writes its history, and so many timers would take minutes.
  server.js.publish = async (...args) => server.store(...args);
  const save = vi.fn();
  const pool$ = workerPool({ ...queue.consume(identityWorker()), size: 1, queueCapacity: 256 });
  const run = observe(
    pool$.pipe(
      filter((n) => n < 0),
      saveWith(save),
    ),
  );
  await feed(MAX_WAITING - 1);
  expect([pool$.status.done, run.end]).toEqual([MAX_WAITING - 1, undefined]);
  await feed(1);
  expect(run.end).toBeInstanceOf(UnsafePipeError);
  expect(run.end).toHaveProperty(
    'message',
    '100,000 results of a queue are waiting before saveWith, so their tasks cannot leave the queue. A result that a ' +
      'filter drops waits until the next one passes. Move the test of the filter into saveWith. To add results up, ' +
      'save each batch({ count, time }).',
  );
  expect([inQueue().length, save.mock.calls.length]).toEqual([MAX_WAITING, 0]);
  const isDue = ({ dueAt }: { dueAt: number }) => dueAt <= Date.now();
  expect(server.streams.get('RG_q_TASKS')?.messages.every(isDue)).toBe(true);
});

it('accepts more than 100,000 results in a row that saveWith itself filters out', async () => {
  const { queue, counts } = await queueOf([], { ackWait: 3_600_000 });
  const saved: number[] = [];
  const pool$ = workerPool({ ...queue.consume(identityWorker()), size: 1, queueCapacity: 256 });
  const run = observe(pool$.pipe(saveWith((n) => n === MAX_WAITING && saved.push(n))));
  await feed(MAX_WAITING + 1);
  expect([saved, run.end, await counts()]).toEqual([[MAX_WAITING], undefined, EMPTY]);
});

it("refuses an unsafe pipe although its journal has replay: 'results', which cannot bring a task back", async () => {
  const { queue, counts } = await queueOf(numbers(3));
  const id = ({ data }: { data: number }) => data;
  const journal = fileJournal(join(folder(), 'job.journal'), { id, duplicateIds: 'redelivered', replay: 'results' });
  const job$ = workerPool({ ...queue.consume(sleeper(1), { untilEmpty: true }), size: 1, journal });
  await expect(after(2_000, lastValueFrom(job$.pipe(share(), saving())))).rejects.toBeInstanceOf(UnsafePipeError);
  const mended = watch(job$);
  await pass(60_000);
  expect([mended.values.sort(), mended.end, await counts()]).toEqual([numbers(3), 'complete', EMPTY]);
});

it('ends a drain although a dead letter waits for the server', async () => {
  const { queue } = await queueOf([0]);
  const worker = inlineWorker((_: number) => wait(500).then(() => Promise.reject(new Error('broken'))));
  const pool$ = workerPool({ ...queue.consume(worker), size: 1, onInterrupted() {} });
  const complete = vi.fn();
  pool$.subscribe({ complete });
  await pass(100);
  server.isDown = true;
  await pass(1_000);
  pool$.drain();
  await pass(10_000);
  server.isDown = false;
  expect(complete).toHaveBeenCalled();
});

it('warns if its stream was deleted, and if its onOutcome was replaced', async () => {
  const { queue } = await queueOf([]);
  watch(workerPool({ ...queue.consume(sleeper(1)), size: 1, onOutcome: () => undefined }));
  await pass(100);
  server.streams.delete('RG_q_TASKS');
  await after(4_000, queue.add(1));
  expect(warnings).toEqual([
    expect.stringContaining('has lost the stream'),
    expect.stringContaining('call the onOutcome'),
  ]);
});

it('ends calls and consumers when it is closed, and a call when its signal is aborted', async () => {
  const { queue } = await queueOf([]);
  const run = watch(workerPool({ ...queue.consume(sleeper(1)), size: 1 }));
  server.isDown = true;
  const stop = new AbortController();
  const [aborted, closed] = [queue.add(1, { signal: stop.signal }), queue.add(2)];
  stop.abort(new Error('enough'));
  await expect(aborted).rejects.toThrow('enough');
  await expect(after(4_000, Promise.all([closed, queue.close()]))).rejects.toThrow('the queue q is closed');
  expect(run.end).toMatchObject({ name: 'ConnectionError', code: 'REARGUARD_CONNECTION_ERROR' });
});

it('rejects invalid options and tasks', async () => {
  const wrong = [{ name: 'a.b' }, { maxDeliveries: 1 }, { subject: 'a.*' }, { codec: {} }, { connection: '' }];
  for (const option of wrong)
    expect(() => createNatsQueue({ connection: 'nats://a', name: 'q', ...option } as never)).toThrow(OptionError);
  const { queue } = await queueOf([]);
  for (const id of ['', 'a ']) await expect(queue.add(1, { id })).rejects.toThrow(OptionError);
  const mute = await queueOf([], { codec: { encode: () => undefined as never, decode: () => 0 } });
  await expect(mute.queue.add(1)).rejects.toThrow('text or bytes');
});

it('accepts the serializer of the pool as its codec', async () => {
  const { queue } = await queueOf([new Money(1), new Money(2)] as never, { codec: serializer });
  const cents: unknown[] = [];
  const worker = inlineWorker((money: unknown) => void cents.push((money as Money).cents), { serializer });
  const run = watch(workerPool({ ...queue.consume(worker, { untilEmpty: true }), serializer, size: 1 }));
  await pass(2_000);
  expect([run.end, cents]).toEqual(['complete', [1, 2]]);
});

it('rejects a task that JSON would change', async () => {
  const { queue, counts } = await queueOf([{ a: undefined, b: [null, '', false, 0.5], '': {} }] as never);
  const objects = [Buffer.from('a'), new Date(0), new Map(), JSON.rawJSON('1.0'), [undefined], { toJSON: () => 1 }];
  for (const value of [...objects, 1n, NaN, () => 1])
    for (const task of [value, { in: [value] }])
      await expect(queue.add(task as never)).rejects.toThrow(/a task is .*, which JSON cannot represent/);
  await expect(queue.add(undefined as never)).rejects.toThrow('a task is undefined');
  expect(await counts()).toEqual({ ...EMPTY, waiting: 1 });
});

it('rejects a subject that its stream does not store', async () => {
  server.streams.set('OWN', { config: { subjects: ['a.*', 'b.>'] }, messages: [] });
  const endOf = async (subject: string) => {
    const { queue } = await queueOf([], { stream: 'OWN', subject });
    const run = watch(workerPool({ ...queue.consume(sleeper(1), { untilEmpty: true }), size: 1 }));
    await pass(2_000);
    return run.end;
  };
  for (const subject of ['a', 'a.b.c', 'b', 'c.d']) expect(await endOf(subject)).toMatchObject({ option: 'subject' });
  const unfiltered = { ack_policy: 'explicit', ack_wait: 1e10 };
  await after(10, server.jsm.consumers.add('OWN', unfiltered));
  for (const subject of ['a.b', 'b.c.d']) expect(await endOf(subject)).toBe('complete');
});

/** Collects what a command writes to these streams, and keeps it from adding listeners to them. */
function capture(...streams: NodeJS.WriteStream[]): unknown[] {
  const printed: unknown[] = [];
  for (const stream of streams) {
    vi.spyOn(stream, 'on').mockReturnThis();
    vi.spyOn(stream, 'write').mockImplementation((text, written: unknown) => {
      printed.push(text);
      if (typeof written === 'function') written();
      return true;
    });
  }
  return printed;
}

it('on the command line, dead-letters tasks with a missing key or an unprintable result', async () => {
  await queueOf([{ user: 'ada' }, { user: 'bob' }, {}] as never);
  const given = readRunArguments('w.js --nats a --queue q --until-empty --key user'.split(' '));
  const failures = { task: vi.fn() };
  const { consume, close } = queueOfRun(given?.queue as never, given as never, failures as never);
  ends.push(close);
  const worker = inlineWorker((task: unknown) => {
    const circle: unknown[] = [];
    return (task as { user: string }).user === 'bob' && circle.push(circle) ? circle : 1;
  });
  const run = watch(workerPool(consume({ scheduler: [], worker, size: 1, key: (task) => task })));
  await pass(3_000);
  expect([run.end, failures.task.mock.calls.length]).toEqual(['complete', 1]);

  const printed = capture(process.stdout);
  for (const verb of ['dead', 'retry', 'status']) {
    const command = queueCommand([verb, 'q']);
    await vi.dynamicImportSettled();
    await after(100, command);
  }
  expect(printed.sort()).toEqual([
    '2 added again\n',
    expect.stringMatching(/^{"task":{"user":"bob"}.*the result is not serializable as JSON/),
    expect.stringMatching(/^{"task":{}.*has no field user/),
    '{"waiting":2,"active":0,"dead":0}\n',
  ]);
});

it('on the command line, prints how many tasks were stored before an error', async () => {
  const file = join(folder(), 'tasks');
  writeFileSync(file, '1\n2\n3\n');
  const { publish } = server.js;
  vi.spyOn(server.js, 'publish').mockImplementation((subject, body, options) =>
    body === '3' ? Promise.reject(new Error('permissions violation')) : publish(subject, body, options),
  );
  const printed = capture(process.stdout, process.stderr);
  // `queue add` listens for signals until its process exits, and would end this one at the signal of a later test.
  for (const signal of SIGNALS) {
    const earlier = process.listeners(signal);
    onTestFinished(() => {
      for (const listener of process.listeners(signal)) {
        if (!earlier.includes(listener)) process.off(signal, listener);
      }
    });
  }
  let isDone = false;
  void queueCommand(['add', 'q', file]).then(() => (isDone = true));
  while (!isDone) await vi.dynamicImportSettled().then(() => pass(10));
  expect([process.exitCode, printed]).toEqual([1, ['2 added\n', expect.stringContaining('permissions violation')]]);
});

/** Returns a queue in which the tasks 0, 1 and 2 have failed. */
async function queueOfLetters() {
  const opened = await queueOf(numbers(3));
  const worker = inlineWorker(() => Promise.reject(new Error('no')));
  watch(workerPool({ ...opened.queue.consume(worker, { untilEmpty: true }), size: 1 }));
  await pass(4_000);
  return opened;
}

it('lists every dead letter although a replica lags', async () => {
  const { letters } = await queueOfLetters();
  vi.spyOn(server.jsm.direct, 'getMessage').mockResolvedValue(undefined);
  expect(await letters()).toMatchObject([{ data: 0 }, { data: 1 }, { data: 2 }]);
});

it('lists dead letters directly again after the other read has cut a leaf node off', async () => {
  const { letters } = await queueOfLetters();
  vi.spyOn(server.jsm.direct, 'getMessage').mockRejectedValueOnce(new Error('timeout'));
  vi.spyOn(server.jsm.streams, 'getMessage').mockRejectedValue(new Error('timeout'));
  const listed = vi.fn();
  letters().then(listed, () => undefined);
  await pass(1_000);
  expect(listed.mock.lastCall).toMatchObject([[{ data: 0 }, { data: 1 }, { data: 2 }]]);
});

it('gives a codec a private, mutable copy of the bytes at offset zero', async () => {
  const codec = {
    encode: (n: number) => new Uint8Array(Float64Array.of(n).buffer).reverse(),
    decode: (body: Uint8Array) => new Float64Array(body.reverse().buffer)[0] as number,
  };
  const { queue, letters } = await queueOf([0.1], { codec });
  const worker = inlineWorker((n: number) => Promise.reject(new Error(`${n}`)));
  watch(workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 1 }));
  await pass(2_000);
  const bytes = Buffer.from(codec.encode(0.1));
  expect(await letters()).toMatchObject([{ data: 0.1, error: { message: '0.1' }, bytes }]);
});

it('rejects a promise from its codec, and leaves no rejection unhandled', async () => {
  const rejected = () => Promise.reject(new Error('not now')) as never;
  const codec = { encode: (n: number) => (n === 2 ? rejected() : String(n)), decode: rejected };
  const message = 'codec must be synchronous, got a promise';
  const { queue, letters } = await queueOf([1], { codec });
  await expect(queue.add(2)).rejects.toThrow(message);
  const onRejected = vi.fn();
  watch(workerPool({ ...queue.consume(sleeper(1), { untilEmpty: true, onRejected }), size: 1 }));
  await pass(2_000);
  expect(await letters()).toMatchObject([{ data: undefined, error: { message } }]);
  expect(onRejected.mock.calls).toMatchObject([[{ bytes: Buffer.from('1'), error: { message }, deliveries: 1 }]]);
  expect(warnings).toEqual([]);
});

it('reports a task that cannot be added while its source is silent, and reads no further', async () => {
  const { queue } = await queueOf([]);
  vi.spyOn(server.js, 'publish').mockRejectedValueOnce(new RangeError('too large'));
  const seen: unknown[] = [];
  async function* slowly() {
    try {
      for (const n of numbers(5)) yield await wait(1_000).then(() => n);
    } finally {
      seen.push('closed');
    }
  }
  queue.addAll(slowly()).catch((error: Error) => seen.push(error.message));
  await pass(1_500);
  expect(seen).toEqual(['too large']);
  await pass(1_000);
  expect([seen, inQueue()]).toEqual([['too large', 'closed'], [1]]);
});

it('does not treat a string as a list of tasks', async () => {
  const { queue } = await queueOf([]);
  for (const tasks of ['abc', { n: 1 }, undefined])
    await expect(after(100, queue.addAll(tasks as never))).rejects.toThrow('tasks must be an array');
});

it('continues after an outage with a consumer that allows only short fetches', async () => {
  const { queue } = await queueOf([0]);
  const config = { ack_policy: 'explicit', ack_wait: 1e10, max_expires: 1.5e9 };
  await after(10, server.jsm.consumers.add('RG_q_TASKS', config));
  const run = watch(workerPool({ ...queue.consume(sleeper(1)), size: 1 }));
  for (const isDown of [false, true, false]) {
    server.isDown = isDown;
    await pass(300);
  }
  await after(5_000, queue.add(1));
  expect(run.values).toEqual([0, 1]);
});

const failing = () => inlineWorker((_: number) => Promise.reject(new Error('not mounted')));

it.for(['one by one', 'batches'])('dead-letters a task whose result cannot be saved: %s', async (how) => {
  const { queue, counts, letters } = await queueOf(numbers(20), { maxDeliveries: 3 });
  const saved = new Set<number>();
  const save = async (...rows: number[]) => {
    await wait(20);
    if (rows.includes(3)) throw new Error('violates a constraint');
    for (const n of rows) saved.add(n);
  };
  const consume = async () => {
    const pool$ = workerPool({ ...queue.consume(sleeper(1), { untilEmpty: true }), size: 1 });
    await lastValueFrom(
      pool$.pipe(
        bufferCount(how === 'batches' ? 2 : 1),
        saveWith((rows) => save(...rows)),
      ),
    );
  };
  for (const _ of numbers(3)) await expect(after(1_000, consume())).rejects.toThrow('violates a constraint');
  await after(2_000, consume());
  const dead = how === 'batches' ? [2, 3] : [3];
  expect((await letters()).map(({ data }) => data).sort()).toEqual(dead);
  const error = { message: 'violates a constraint' };
  expect(await letters()).toMatchObject(dead.map(() => ({ error })));
  expect([saved.size, await counts()]).toEqual([20 - dead.length, { ...EMPTY, dead: dead.length }]);
  expect(server.streams.get('RG_q_DEAD')?.messages).toHaveLength(dead.length);
});

it.for(['map', 'saveWith after a journal'])('saves all results but the one that throws in %s', async (where) => {
  const { queue, counts, letters } = await queueOf(numbers(20), { maxDeliveries: 3 });
  const journal =
    where === 'map'
      ? undefined
      : fileJournal(join(folder(), 'job.journal'), {
          id: ({ data }: { data: number }) => String(data),
          duplicateIds: 'redelivered',
        });
  const saved = new Set<number>();
  const check = (n: number) => {
    if (n === 3) throw new Error('malformed');
    return n;
  };
  const saved$ = workerPool({
    ...queue.consume(sleeper(1), { untilEmpty: true }),
    size: 1,
    ...(journal && { journal }),
  }).pipe(
    map((n) => (where === 'map' ? check(n) : n)),
    saveWith((n) => wait(20).then(() => saved.add(check(n)))),
  );
  for (const _ of numbers(3)) await expect(after(1_000, lastValueFrom(saved$))).rejects.toThrow('malformed');
  await after(2_000, lastValueFrom(saved$));
  expect(await letters()).toMatchObject([{ data: 3, error: { message: 'malformed' } }]);
  expect([saved.size, await counts()]).toEqual([19, { ...EMPTY, dead: 1 }]);
});

it('dead-letters only the task whose result fails both the weight of batch and the save', async () => {
  const { queue, letters } = await queueOf(numbers(5));
  const weight = (n: number): number => (n === 2 ? JSON.parse('{') : 1);
  const pool$ = workerPool({ ...queue.consume(sleeper(1), { untilEmpty: true }), size: 1 });
  const save = saveWith(async (rows: number[]) => rows.filter(weight), { deadLetters() {} });
  const run = observe(pool$.pipe(batch({ maxWeight: 5, weight }), save));
  await pass(5_000);
  expect([run.values.join(' '), run.end]).toEqual(['0,1 3,4', 'complete']);
  expect(await letters()).toMatchObject([{ data: 2, error: { name: 'SyntaxError' } }]);
});

const LATER_STAGES: Record<string, <V>(save: (value: V) => Promise<V>) => OperatorFunction<V, unknown>> = {
  mapAsync: (save) => mapAsync(save, { retry: { count: 1, delay: 10 }, deadLetters() {} }),
  saveWith: (save) => saveWith(save, { retry: { count: 1, delay: 10 }, deadLetters() {} }),
  'a pool with deadLetters': (save) => solveWith(inlineWorker(save), { size: 1, deadLetters() {} }),
  'an ordered pool with onOutcome': (save) => solveWith(inlineWorker(save), { size: 1, ordered: true, onOutcome() {} }),
};

async function failForFive<V>(value: V): Promise<V> {
  if ([value].flat().some((n) => n === 5)) throw new RangeError('unavailable');
  return value;
}

it.for(Object.entries(LATER_STAGES))('dead-letters at once the batch of a dead letter of %s', async ([, stage]) => {
  const { queue, counts, letters } = await queueOf(numbers(12));
  const solve = vi.fn((n: number) => n);
  const onRejected = vi.fn();
  const run = watch(
    workerPool({ ...queue.consume(inlineWorker(solve), { untilEmpty: true, onRejected }), size: 1 }).pipe(
      filter((n) => n % 2 === 1),
      bufferCount(2),
      stage(failForFive),
    ),
  );
  await pass(3_000);
  const error = { name: 'RangeError', message: 'unavailable' };
  expect(await letters()).toMatchObject([4, 5, 6, 7].map((data) => ({ data, error, deliveries: 1 })));
  expect([run.end, await counts(), warnings]).toEqual(['complete', { ...EMPTY, dead: 4 }, []]);
  expect([solve.mock.calls.length, onRejected.mock.calls.length]).toEqual([12, 4]);
});

it('keeps a task whose child has failed in a later pool until its other results are saved', async () => {
  const { queue, letters } = await queueOf([1]);
  const second = inlineWorker((n: number, { enqueue }) => {
    if (n === 1) for (const child of [5, 6]) enqueue(child);
    return failForFive(n);
  });
  const pool$ = workerPool({ ...queue.consume(sleeper(1), { untilEmpty: true }), size: 1 });
  const save = saveWith((n: number) => wait(1_000).then(() => n));
  const run = observe(pool$.pipe(solveWith(second, { size: 1, deadLetters() {} }), save));
  await pass(1_500);
  expect([run.values, await letters()]).toEqual([[1], []]);
  await pass(3_000);
  expect(run).toEqual({ values: [1, 6], end: 'complete' });
  expect(await letters()).toMatchObject([{ data: 1 }]);
});

it('has no default limit of failures in a row, although it has a journal', async () => {
  const { queue, counts } = await queueOf(numbers(1_100));
  const worker = inlineWorker((n: number) => (n < 1_099 ? Promise.reject(new Error('bad')) : n));
  const id = ({ data }: { data: number }) => data;
  const journal = fileJournal(join(folder(), 'job.journal'), { id, duplicateIds: 'redelivered' });
  const run = watch(workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 1, journal }));
  await pass(10_000);
  expect([run, await counts()]).toEqual([
    { values: [1_099], end: 'complete' },
    { ...EMPTY, dead: 1_099 },
  ]);
});

it('delivers the stored result of a later dead letter once that is retried, if it has a journal', async () => {
  const { queue, counts, letters } = await queueOf(numbers(8));
  const solve = vi.fn((n: number) => n);
  const id = ({ data }: { data: number }) => data;
  const journal = fileJournal(join(folder(), 'job.journal'), { id, duplicateIds: 'redelivered' });
  const consumer = queue.consume(inlineWorker(solve), { untilEmpty: true, onRejected() {} });
  const pool$ = workerPool({ ...consumer, size: 1, journal });
  await after(3_000, lastValueFrom(pool$.pipe(saveWith(failForFive, { deadLetters() {} }))));
  expect(warnings).toEqual([
    expect.stringMatching(/did not save 1 of .* have the broker deliver their messages again/),
  ]);
  for (const letter of await letters()) await after(100, letter.retry());
  const again = watch(pool$);
  await pass(3_000);
  expect([again, solve.mock.calls.length, await counts()]).toEqual([{ values: [5], end: 'complete' }, 8, EMPTY]);
});

it.for([
  { options: { retry: 2 }, maxDead: 1 },
  { options: { retry: 2, concurrencyPerWorker: 16 }, maxDead: 1 },
  { options: { retry: 2, key: ({ data }: { data: number }) => data }, maxDead: 3 },
  { options: { retry: 2, ordered: true }, maxDead: 10 },
  { options: { concurrencyPerWorker: 16 }, maxDead: 5 },
])(
  'a consumer in which every task fails leaves the tasks to other consumers: $options',
  async ({ options, maxDead }) => {
    const { queue, counts } = await queueOf(numbers(100));
    const healthy = watch(workerPool({ ...queue.consume(sleeper(100)), size: 3 }));
    watch(workerPool({ ...queue.consume(failing()), ...options, size: 1, deadLetters: () => undefined }));
    await pass(5_000);
    const { dead } = await counts();
    expect(dead).toBeLessThanOrEqual(maxDead);
    expect(healthy.values).toHaveLength(100 - dead);
    expect(warnings).toEqual([expect.stringMatching(/have all failed.*not mounted/)]);
  },
);

it('works through a run of bad tasks if it is the only consumer, with a few warnings', async () => {
  const { queue, counts } = await queueOf(numbers(40));
  const run = watch(workerPool({ ...queue.consume(failing(), { untilEmpty: true }), size: 1 }));
  await pass(5_000);
  expect([run.end, await counts()]).toEqual(['complete', { ...EMPTY, dead: 40 }]);
  expect(warnings).toEqual(numbers(3).map(() => expect.stringMatching(/deadLetters.*Error: not mounted$/)));
});

it('counts attempts across consumers, and does not count a task that was only requeued', async () => {
  const { queue, letters } = await queueOf([0], { maxDeliveries: 2 });
  const cancelled$ = workerPool({ ...queue.consume(sleeper(500)), size: 1 });
  watch(cancelled$);
  await pass(100);
  await after(1_000, cancelled$.terminate());
  const attempts: number[] = [];
  const worker = inlineWorker((_: number, { attempt }) => Promise.reject(attempts.push(attempt)));
  const deadLetters = vi.fn();
  for (const n of numbers(3)) {
    const pool$ = workerPool({
      ...queue.consume(worker),
      size: 1,
      deadLetters,
      retry: { count: 2, delay: 1_000 },
    });
    const run = watch(pool$);
    await pass(200);
    pool$.drain();
    await pass(1_000);
    expect([attempts.length, run.end]).toEqual([n + 1, 'complete']);
  }
  expect([attempts, warnings]).toEqual([[1, 2, 3], []]);
  expect(deadLetters.mock.calls).toMatchObject([[{ attempts: 3 }]]);
  expect(await letters()).toMatchObject([{ deliveries: 4 }]);
});

it.for([undefined, 1_000])('fetches at the pace of a slow consumer, with queueCapacity %s', async (queueCapacity) => {
  const { queue, counts } = await queueOf(numbers(100));
  const pool$ = workerPool({ ...queue.consume(sleeper(1)), size: 1, queueCapacity });
  observe(pool$.pipe(saveWith(() => wait(250), { concurrency: 1 })));
  await pass(3_000);
  expect((await counts()).active).toBeLessThanOrEqual(5);
});

it('returns unstarted tasks to an idle consumer when long tasks follow short ones', async () => {
  const { queue, counts } = await queueOf([...Array(200).fill(0), ...Array(8).fill(1_000)]);
  const worker = inlineWorker(async (ms: number) => ms && wait(ms));
  const first = watch(workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 1 }));
  await pass(600);
  expect(await counts()).toEqual({ ...EMPTY, active: 8 });
  const second = watch(workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 1 }));
  await pass(6_000);
  expect([first.values.length, second.values.length, first.end, warnings]).toEqual([204, 4, 'complete', []]);
});

it('adds the values of an Observable in order, also those before its error', async () => {
  const { queue } = await queueOf([]);
  expect(await after(100, queue.addAll(range(300)))).toBe(300);
  const failing$ = concat(
    range(300, 2),
    throwError(() => new Error('broken')),
  );
  await expect(after(100, queue.addAll(failing$))).rejects.toThrow('broken');
  expect(inQueue()).toEqual(numbers(302));
});

/** Returns a second queue, whose server refuses to store the task `bad`. */
function nextQueue(bad: number) {
  const other = fakeJetStream();
  const queue = createNatsQueue<number>({ connection: other.connection, name: 'next' });
  ends.push(() => queue.close());
  const { publish } = other.js;
  const refusing = vi.spyOn(other.js, 'publish').mockImplementation(async (subject, body = '', options) => {
    if (Buffer.from(body).toString() !== String(bad)) return publish(subject, body, options);
    await wait(500);
    throw new RangeError('too large');
  });
  const stored = () => other.streams.get('RG_next_TASKS')?.messages.map(({ data }) => Number(String(data)));
  return { queue, stored, mend: () => refusing.mockRestore() };
}

it('counts addAll as the save of the results of another queue', async () => {
  const { queue } = await queueOf(numbers(5));
  const next = nextQueue(3);
  const results$ = workerPool({ ...queue.consume(sleeper(1), { untilEmpty: true }), size: 1 });
  await expect(after(3_000, next.queue.addAll(results$))).rejects.toThrow('too large');
  expect([next.stored(), inQueue()]).toEqual([[0, 1, 2, 4], [3]]);
  next.mend();
  expect(await after(5_000, next.queue.addAll(results$))).toBe(1);
  expect([next.stored(), inQueue()]).toEqual([[0, 1, 2, 4, 3], []]);
});

it('counts addAll as the save of a job with a journal', async () => {
  const next = nextQueue(3);
  const journal = fileJournal(join(folder(), 'job.journal'), { id: String, replay: 'none' });
  const results$ = workerPool({ scheduler: numbers(5), worker: sleeper(1), size: 1, journal });
  await expect(after(3_000, next.queue.addAll(results$))).rejects.toThrow('too large');
  next.mend();
  expect(await after(3_000, next.queue.addAll(results$))).toBe(1);
  expect(await after(3_000, next.queue.addAll(results$))).toBe(0);
  expect(next.stored()).toEqual([0, 1, 2, 4, 3]);
});

it('adds each state of an object that an Observable reuses', async () => {
  const queue = createNatsQueue<number[]>({ connection: server.connection, name: 'q' });
  ends.push(() => queue.close());
  const reused = [0];
  await after(200, queue.addAll(range(300).pipe(map((n) => reused.fill(n)))));
  const run = watch(workerPool({ ...queue.consume(inlineWorker(([n]: number[]) => n)), size: 1 }));
  await pass(1_000);
  expect(run.values).toEqual(numbers(300));
});

it.each([
  ['an iterable', (tasks: number[]) => tasks],
  ['an Observable', (tasks: number[]) => from(tasks)],
])('awaits the oldest task of %s when a later one cannot be added', async (_, inputOf) => {
  const { queue } = await queueOf([]);
  const { publish } = server.js;
  vi.spyOn(server.js, 'publish')
    .mockImplementationOnce((...args) => wait(1_000).then(() => publish(...args)))
    .mockImplementationOnce(() => wait(100).then(() => Promise.reject(new RangeError('too large'))));
  const storedAtRejection = queue.addAll(inputOf(numbers(300))).catch(inQueue);
  expect(await after(2_000, storedAtRejection)).toEqual(inQueue());
  expect(inQueue()).toContain(0);
});

it('pauses an Observable while the server is down, and unsubscribes when the queue is closed', async () => {
  const { queue } = await queueOf([0]);
  server.isDown = true;
  let pulled = 0;
  const endless$ = pullFrom(function* () {
    for (;;) yield pulled++;
  });
  const silent$ = new Subject<number>();
  const added = Promise.allSettled([queue.addAll(endless$), queue.addAll(silent$)]);
  await pass(1_000);
  expect(pulled).toBeLessThan(1_000);
  await after(4_000, queue.close());
  expect(await added).toMatchObject(Array(2).fill({ reason: { message: 'the queue q is closed' } }));
  expect(silent$.observed).toBe(false);
});

it.each([
  ['4 MiB of tasks ahead of the server on a fast link', 20, 2 ** 22],
  ['512 KiB on a slow one, so that other requests need not wait behind more', 2_000, 2 ** 19],
])('reads %s', async (_, backlogMs, bytes) => {
  vi.spyOn(server.connection, 'flush').mockImplementation(() => wait(backlogMs));
  const queue = createNatsQueue<string>({ connection: server.connection, name: 'q' });
  await after(200, queue.add(''));
  let mostAhead = 0;
  function* tasks() {
    for (let pulled = 1; pulled <= 150; pulled++) {
      mostAhead = Math.max(mostAhead, pulled - (inQueue().length - 1));
      yield ''.padEnd(100_000);
    }
  }
  const added = queue.addAll(tasks());
  await after(100_000, added);
  expect(mostAhead).toBe(Math.ceil(bytes / 100_000));
  await after(10_000, queue.close());
});

it('holds a task until the notifier of its retry emits, then retries through the server', async () => {
  const { queue, letters } = await queueOf([0]);
  const attempts: number[] = [];
  const worker = inlineWorker((_: number, { attempt }) => Promise.reject(attempts.push(attempt)));
  const retry = { count: 2, delay: (_error: unknown, retryCount: number) => wait(1_000 * retryCount) };
  watch(workerPool({ ...queue.consume(worker), size: 1, retry, deadLetters: () => undefined }));
  await pass(2_900);
  expect(attempts).toEqual([1, 2]);
  await pass(3_000);
  expect(attempts).toEqual([1, 2, 3]);
  expect(await letters()).toMatchObject([{ deliveries: 3 }]);
});

it('works off a full server, and stores its dead letters once there is room', async () => {
  const { queue, counts } = await queueOf(numbers(80));
  server.isFull = () => true;
  const runs: number[] = [];
  // Every task needs a retry, and half of them fail for good.
  const worker = inlineWorker((n: number, { attempt }) => {
    runs.push(n);
    return n % 2 === 0 && attempt === 2 ? n : Promise.reject(new Error(`bad ${n}`));
  });
  const deadLetters = vi.fn();
  const run = watch(workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 2, retry: 1, deadLetters }));
  await pass(30_000);
  expect([run.values.length, await counts()]).toEqual([40, { ...EMPTY, active: 40 }]);
  expect(warnings).toEqual([expect.stringMatching(/storage is full.*insufficient resources$/)]);
  server.isFull = () => false;
  await pass(10_000);
  expect([run.end, runs.length, deadLetters.mock.calls.length]).toEqual(['complete', 160, 40]);
  expect(await counts()).toEqual({ ...EMPTY, dead: 40 });
  expect(server.streams.get('RG_q_DEAD')?.messages).toHaveLength(40);
});

it('runs a suspect on a full server, and tells a publisher why it waits', async () => {
  const { queue } = await queueOf([0], { maxDeliveries: 2 });
  for (const stored of server.streams.get('RG_q_TASKS')?.messages ?? []) stored.deliveries = 5;
  server.isFull = () => inQueue().length > 0;
  const added = queue.add(1);
  await pass(4_000);
  expect(warnings).toEqual([expect.stringMatching(/^Cannot add a task.*storage is full/)]);
  const run = watch(workerPool({ ...queue.consume(sleeper(1)), size: 1 }));
  await after(2_000, added);
  expect(run.values).toEqual([0, 1]);
});

it('retries a suspect if the server has become full while it ran alone', async () => {
  const { queue, counts } = await queueOf([0], { maxDeliveries: 2 });
  for (const stored of server.streams.get('RG_q_TASKS')?.messages ?? []) stored.deliveries = 5;
  const worker = inlineWorker((_: number, { attempt }) => {
    server.isFull = () => attempt === 1;
    return attempt === 1 ? Promise.reject(new Error('no')) : attempt;
  });
  const run = watch(workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 1, retry: 1 }));
  await pass(10_000);
  expect([run, await counts()]).toEqual([{ values: [2], end: 'complete' }, EMPTY]);
});

it.for(['{', 'null', '{"attempts":"x"}'])('runs a task whose history is malformed: %s', async (history) => {
  const { queue } = await queueOf([0]);
  await after(50, queue.counts());
  for (const stored of server.streams.get('RG_q_TASKS')?.messages ?? []) stored.deliveries = 1;
  await after(10, server.js.publish('rg.q.trial.1-0', history));
  const worker = inlineWorker((_: number, { attempt }) => attempt);
  const run = watch(workerPool({ ...queue.consume(worker, { untilEmpty: true }), size: 1 }));
  await pass(2_000);
  expect([run, server.streams.get('RG_q_DEAD')?.messages]).toEqual([{ values: [1], end: 'complete' }, []]);
});

it('rounds only small decimals', async () => {
  const added = [{ id: 2n ** 64n - 1n }, -(2n ** 53n), 2 ** 60, [1e20, -1e300, 0.1 + 0.2], '12345678901234567890'];
  const { queue, letters } = await queueOf(added as never);
  for (const text of ['[1234567890123456789]', '0.33333333333333333333', '99999999999999.99'])
    await after(10, server.js.publish('rg.q.tasks', text));
  const run = watch(workerPool({ ...queue.consume(sleeper(1), { untilEmpty: true }), size: 1 }));
  await pass(2_000);
  expect(run.values).toEqual([...added, [1234567890123456789n], 1 / 3]);
  expect(await letters()).toMatchObject([{ error: { message: expect.stringContaining('would become') } }]);
});

it.each([
  ['has not joined the group', undefined],
  ['knows no leader', { replicas: [{ name: 'a' }, { name: 'b' }, { name: 'c' }] }],
  ['has just learnt of the leader', { leader: 'a', replicas: [{ name: 'a' }, { name: 'c' }] }],
])('does not take the counts of a follower that %s', async (_, cluster) => {
  const { queue } = await queueOf(numbers(2), { replicas: 3 });
  const info = await after(10, server.jsm.consumers.info('RG_q_TASKS'));
  const ofFollower = { ...info, num_pending: 0, cluster };
  const ofLeader = { ...info, cluster: { leader: 'a', replicas: [{ name: 'b' }, { name: 'c' }] } };
  const ask = vi.spyOn(server.jsm.consumers, 'info').mockResolvedValue(ofFollower);
  const counts = queue.counts();
  const run = watch(workerPool({ ...queue.consume(sleeper(1), { untilEmpty: true }), size: 1 }));
  await pass(4_000);
  expect(run.end).toBeUndefined();
  ask.mockResolvedValue(ofLeader);
  expect(await after(1_000, counts)).toEqual({ ...EMPTY, waiting: 2 });
});
