import { createPool, fromThread, mapAsync, pullFrom, solveWith, withPayload } from 'rearguard';
import { firstValueFrom, lastValueFrom, map, range, take, toArray } from 'rxjs';
import { copies, create, instancesIn, isOpen, MIB, openBitmaps, Price, transferListOf } from './media.js';

function startWorker() {
  const worker = new Worker('/solvers.worker.js', { type: 'module' });
  worker.addEventListener('message', ({ data }) => copies.push(data));
  return worker;
}

const pool = createPool(startWorker, { size: 1 });
const run = (solver, task, options) => pool.solver(solver).run(task, { ...options });
const firstThree = (results$) => lastValueFrom(results$.pipe(take(3), toArray()));
const never = () => new Promise(() => undefined);

export async function roundTrip(kind) {
  const sent = create[kind]();
  const { media } = await run('sendBack', { media: sent }, { transferList: transferListOf(sent) });
  return {
    kind: media.constructor.name,
    isOpen: [isOpen(sent), isOpen(media)],
    copies: [instancesIn(copies, kind).length, await run('copiesOf', kind)],
  };
}

export async function portRoundTrip() {
  const { port1, port2 } = new MessageChannel();
  const { media } = await run('sendBack', { media: port2 }, { transferList: [port2] });
  port1.postMessage('hello');
  return new Promise((resolve) => {
    media.onmessage = ({ data }) => resolve(data);
  });
}

export function streamRoundTrip() {
  const stream = new Blob(['text']).stream();
  return run('sendBack', { media: stream }, { transferList: [stream] }).then(
    ({ media }) => new Response(media).text(),
    ({ cause }) => cause.name,
  );
}

/** Returns how many results arrive for a consumer that takes only the first. */
export async function waitingResults(kind) {
  const count = () => instancesIn(copies, kind).length;
  const results$ = pullFrom(Array(150).fill(kind)).pipe(solveWith(pool.solver('make')));
  const subscription = results$.pipe(mapAsync(never)).subscribe();
  let arrived;
  while (!arrived || arrived !== count()) {
    arrived = count();
    // The worker answers these calls after the tasks that it was given before.
    await run('echo');
    await run('echo');
  }
  subscription.unsubscribe();
  await run('echo');
  return arrived;
}

export const overflow = (kind) =>
  lastValueFrom(
    pullFrom(range(40).pipe(map(create[kind])), { overflow: { bytes: 4 * MIB } }).pipe(
      solveWith(pool.solver('openBitmaps'), { ordered: true }),
      toArray(),
    ),
  ).catch((error) => String(error));

export const leaks = async () => ({ worker: await run('openBitmaps'), page: openBitmaps() });

export function retryWithPayload() {
  const bitmap = create.ImageBitmap();
  return lastValueFrom(
    pullFrom([1, 2, 3, 4]).pipe(
      solveWith(
        withPayload(pool.solver('failOnce'), () => ({ bitmap })),
        { ordered: true, retry: 2 },
      ),
      toArray(),
    ),
  );
}

/** Cancels a running task and a queued one. Returns whether the bitmap of the queued one is still open. */
export async function cancel() {
  const controller = new AbortController();
  const { signal } = controller;
  const bitmap = create.ImageBitmap();
  await Promise.allSettled([
    run('makeWhenAborted', 0, { signal, onProgress: () => controller.abort() }),
    run('makeWhenAborted', bitmap, { signal, transferList: [bitmap] }),
  ]);
  return isOpen(bitmap);
}

/** Unsubscribes while a result waits for `deadLetters` to handle the task before it. */
export async function leaveDuringDeadLetter() {
  const saving = Promise.withResolvers();
  const options = { ordered: true, processConcurrency: 2, deadLetters: () => saving.promise };
  const subscription = pullFrom(['unknown', 'ImageBitmap'])
    .pipe(solveWith(pool.solver('make'), options))
    .subscribe();
  while (openBitmaps() === 0) await run('echo');
  await run('echo');
  subscription.unsubscribe();
  saving.resolve();
  await run('echo');
}

/** Returns whether a result is still open after `onOutcome` has received it and thrown. */
export async function throwInOnOutcome() {
  let received;
  const onOutcome = ({ value }) => {
    received = value;
    throw new Error('not saved');
  };
  await Promise.allSettled([
    lastValueFrom(pullFrom(['ImageBitmap']).pipe(solveWith(pool.solver('make'), { onOutcome }))),
  ]);
  return isOpen(received);
}

/** Solves the tasks repeatedly, so that batches grow. Returns the results of the last round. */
async function inBatches(tasks, solver) {
  const tasks$ = pullFrom(Array(50).fill(tasks).flat());
  const results = await lastValueFrom(tasks$.pipe(solveWith(solver, { ordered: true }), toArray()));
  return results.slice(-tasks.length);
}

export function incrementShared() {
  const shared = { count: 0 };
  return inBatches(Array(8).fill({ shared }), pool.solver('increment'));
}

/** For each kind of task, a function that creates tasks which all refer to the same counter. */
const SHARING = {
  array:
    (counter = [0]) =>
    () => ({ rows: [[counter]] }),
  namedProperty:
    (counter = [0]) =>
    () =>
      Object.assign([], { counter }),
  map:
    (counter = new Map([[0, 0]])) =>
    () => ({ counter }),
  mapValue:
    (counter = [0]) =>
    () =>
      new Map([['counter', counter]]),
  view:
    (buffer = new ArrayBuffer(4)) =>
    () => ({ counter: new Uint8Array(buffer) }),
  cause:
    (cause = [0]) =>
    () => ({ error: new Error('failed', { cause }) }),
};

/**
 * Increments the counter in each task of a kind, between tasks that share nothing. Returns the distinct results, and
 * whether the worker has received a message with several of the tasks.
 */
export async function incrementInBatches(kind) {
  const createTask = SHARING[kind]();
  const tasks = Array.from({ length: 400 }, (_, at) => (at % 3 ? [kind, createTask()] : ['array', SHARING.array()()]));
  const results = await lastValueFrom(pullFrom(tasks).pipe(solveWith(pool.solver('incrementIn')), toArray()));
  return { counts: [...new Set(results)], wasBatched: (await run('largestBatch')) >= 3 };
}

export async function reusedHeap() {
  const calls = [1, 2, () => 3, 4].map((task) => run('fromHeap', task));
  const outcomes = await Promise.allSettled(calls);
  return outcomes.map(({ value, reason }) => reason?.cause.name ?? [...new Uint8Array(value.buffer)]);
}

export const reusedPayload = (reused = {}) =>
  inBatches(
    [1, 2, 3, 4],
    withPayload(pool.solver('echo'), (n) => Object.assign(reused, { n })),
  );

export const resultBeforeEndlessTask = () =>
  firstValueFrom(pullFrom([false, true, true, true]).pipe(solveWith(pool.solver('block'))));

export const cloneErrorMessage = () => run('echo', { list: [() => 1] }).catch(({ cause }) => cause.message);

/** Sends instances without public fields. Returns the copy of each, or its error. */
export async function instancesWithoutFields() {
  const end = (call) => call.catch((error) => String(error.cause ?? error));
  const withWorkerData = async () => createPool(startWorker, { size: 1, workerData: new Price() }).close();
  return {
    task: await end(run('echo', { price: new Price() })),
    inLargeTask: await end(run('echo', [...Array(2_000).fill('row'), { price: new Price() }])),
    result: await end(run('price')),
    progress: await end(run('reportPrice', 0, { onProgress: () => undefined })),
    workerData: await end(withWorkerData()),
    withoutData: await end(run('echo', { zone: new (class Zone {})() })),
    platformObject: await end(run('echo', new DOMPoint(1, 2)).then(({ x, y }) => [x, y])),
  };
}

/** Sends and receives a deeply nested value. Returns how the two calls ended, and the result of a later one. */
export async function afterDeepValues(depth) {
  const chain = Array.from({ length: depth }).reduce((next) => ({ next }), null);
  const options = { maxCrashes: 1 };
  const outcomes = await Promise.allSettled([run('cancelledStreams', chain, options), run('nest', depth, options)]);
  return { endings: outcomes.map(({ status, reason }) => reason?.name ?? status), later: await run('echo', 'next') };
}

export const streams = async () => ({
  returned: await firstThree(pullFrom([0]).pipe(solveWith(pool.solver('counter')))),
  cancelled: await run('cancelledStreams'),
  inThread: await firstThree(pullFrom(fromThread(startWorker)).pipe(solveWith(pool.solver('echo')))),
  inPage: await lastValueFrom(
    pullFrom(new Blob(['text']).stream().pipeThrough(new TextDecoderStream())).pipe(
      solveWith(pool.solver('echo'), { ordered: true }),
      toArray(),
    ),
  ),
});
