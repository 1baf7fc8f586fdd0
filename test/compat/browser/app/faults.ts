import { createPool, type PoolOptions, type SolveOptions, workerPool } from 'rearguard';
import { firstValueFrom, lastValueFrom, toArray } from 'rxjs';
import { anyWorker, closesAtStart, echoes, missing, type Task, throwsAtStart } from './workers.js';

/** The serializable details of an error, which the page returns to the test. */
function describeError(error: unknown): {
  name: string;
  message: string;
  cause?: unknown;
  code?: unknown;
  reason?: unknown;
} {
  const { name, message, cause, code, reason } = error as Error & { code?: unknown; reason?: unknown };
  return { name, message, code, reason, ...(cause instanceof Error && { cause: describeError(cause) }) };
}

/** Runs a mix of succeeding and failing tasks. */
async function mixed(bad: Task[], more: SolveOptions<Task, number> & PoolOptions = {}, worker = anyWorker) {
  const failures: unknown[] = [];
  const tasks = echoes(200);
  tasks.splice(50, 0, ...bad);
  const pool$ = workerPool<Task, number>({
    scheduler: tasks,
    worker,
    size: 2,
    maxCrashes: 1,
    deadLetters: { next: ({ error }) => failures.push(describeError(error)) },
    ...more,
  });
  let lostWorkers = 0;
  const watching = pool$.status$.subscribe((status) => {
    lostWorkers = status.lostWorkers;
  });
  const done = (await lastValueFrom(pool$.pipe(toArray()))).length;
  watching.unsubscribe();
  return { done, lostWorkers, failures };
}

export async function outcomes() {
  const scheduler: Task[] = [{ do: 'throw', message: 'no' }, ...echoes(2)];
  const values = await Array.fromAsync(
    workerPool({ scheduler, worker: anyWorker, size: 2, ordered: true, outcomes: true }),
  );
  return values.map(({ task, result, error }) => [task.do, error ? describeError(error) : result]);
}

export async function outcomesOfCalls() {
  const pool = createPool<Task, unknown>(anyWorker, { size: 1 });
  const settle = (task: Task) => firstValueFrom(pool.run$(task, { outcomes: true }));
  const values = await Promise.all([settle({ do: 'throw', message: 'no' }), ...echoes(1).map(settle)]);
  await pool.close();
  return {
    values: values.map(({ task, result, error }) => [task.do, error ? describeError(error) : result]),
    refusal: await settle({ do: 'throw', message: 'late' }).catch(describeError),
  };
}

export const solverThrows = () => mixed([{ do: 'throw', message: 'no' }]);
export const throwsOutside = () => mixed([{ do: 'throw-outside' }]);
export const rejectsOutside = () => mixed([{ do: 'reject-outside' }]);
export const closes = () => mixed([{ do: 'close' }]);
export const closesThrice = () => mixed([{ do: 'close' }], { maxCrashes: 3 });
export const vanishes = () =>
  mixed([{ do: 'vanish' }], {}, () => {
    const worker = anyWorker();
    worker.addEventListener('message', ({ data }) => data === 'terminate me' && worker.terminate());
    return worker;
  });
export const givesFunction = () => mixed([{ do: 'give-function' }]);

/** Runs a task on a single worker after another task has blocked that worker. */
async function overdue(task: Task, timeout: number, gracePeriod: number) {
  await using pool = createPool<Task, unknown>(anyWorker, { size: 1, gracePeriod });
  const error = await pool.run(task, { timeout }).catch(describeError);
  const next = await pool.run({ do: 'echo', value: 'next' });
  const { lostWorkers } = await firstValueFrom(pool.status$);
  return { error, next, lostWorkers };
}

export const loops = () => overdue({ do: 'loop' }, 100, 1_000);
/** The loop never yields, but polls for cancellation. */
export const spins = () => overdue({ do: 'spin-until-aborted' }, 100, crossOriginIsolated ? 50_000 : 50);

async function startOf(worker: () => Worker, startTimeout = 50_000) {
  const pool$ = workerPool<never, number>({ scheduler: [1 as never], worker, size: 1, startTimeout });
  return pool$.forEach(() => {}).then(() => 'complete', describeError);
}

export const missingFile = () => startOf(missing);
export const throwingFile = () => startOf(throwsAtStart);
export const closingFile = () => startOf(closesAtStart, 500);
export const noWorker = () => startOf((() => 'a string') as never);

export async function unsubscribes() {
  await new Promise<void>((resolve) => {
    const subscription = workerPool<Task, number>({
      scheduler: [...echoes(1), { do: 'wait' }, { do: 'wait' }],
      worker: anyWorker,
      size: 2,
    }).subscribe(() => {
      subscription.unsubscribe();
      resolve();
    });
  });
  return 'left';
}

export async function cancelsCall() {
  await using pool = createPool<Task, unknown>(anyWorker, { size: 1 });
  const leaving = new AbortController();
  const call = pool.run({ do: 'wait' }, { signal: leaving.signal });
  leaving.abort(new Error('changed my mind'));
  const error = await call.catch(describeError);
  return { error, next: await pool.run({ do: 'echo', value: 'still here' }) };
}

export async function terminates() {
  const pool = createPool<Task, unknown>(anyWorker, { size: 2, stopTimeout: 100 });
  const calls = [pool.run({ do: 'loop' }), pool.run({ do: 'wait' })].map((call) => call.catch(describeError));
  await pool.terminate(new Error('enough'));
  return Promise.all(calls);
}

/**
 * Runs tasks that report when they begin, on one worker at a time. Returns how often each began, and their outcomes.
 */
async function reported(tasks: (Task & { do: 'report' })[], options: SolveOptions<Task, Uint8Array> & PoolOptions) {
  const counts = tasks.map(() => 0);
  const begun = new BroadcastChannel('begun');
  begun.onmessage = ({ data }) => {
    counts[data] = (counts[data] ?? 0) + 1;
  };
  const failures: unknown[] = [];
  const pool$ = workerPool<Task, Uint8Array>({
    scheduler: tasks,
    worker: anyWorker,
    size: 1,
    maxCrashes: 1,
    deadLetters: { next: ({ error }) => failures.push(describeError(error)) },
    ...options,
  });
  const results = await lastValueFrom(pool$.pipe(toArray()));
  // A terminated worker may keep running. Its lock is released when it has really stopped.
  while (counts.includes(0) || (await navigator.locks?.query())?.held?.length)
    await new Promise((resolve) => setTimeout(resolve));
  begun.close();
  return { done: results.map(([n]) => n).sort((a = 0, b = 0) => a - b), counts, failures };
}

const reports = (count: number, bytes = 1) =>
  Array.from({ length: count }, (_, n): Task & { do: 'report' } => ({ do: 'report', n, bytes }));

/** The results arrive after the notification that the worker has exited. */
export function closesAmongLargeResults() {
  const tasks = reports(60, 3_000_000);
  tasks[40] = { ...(tasks[40] as Task & { do: 'report' }), closes: true };
  return reported(tasks, {});
}

/** Once batches have grown, a task holds its thread until after the worker was terminated. */
export function terminatedInBatch() {
  const tasks = reports(200);
  tasks[150] = { do: 'report', n: 150, spinMs: 2_500 };
  // On a busy machine, even a task that does nothing may take long, most of all the first one of a worker.
  return reported(tasks, { timeout: (task) => (task === tasks[150] ? 1_000 : 50_000), gracePeriod: 50 });
}

/** Outcomes sent before the exit still count, although the browser reports the exit on a different channel. */
export async function closesAfterWork() {
  let answered = 0;
  for (let round = 0; round < 5; round++) {
    const pool = createPool<Task, number>(anyWorker, { size: 1, concurrencyPerWorker: 2 });
    const bad = pool.run({ do: 'close' }).catch(() => undefined);
    await pool.run({ do: 'echo', value: 1 }).then(() => answered++);
    await bad;
    await pool.close();
  }
  return answered;
}
