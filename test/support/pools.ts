import type { Pool, PoolObservable, PoolOptions, PoolStatus, Quorum, WorkerPoolOptions, WorkerSource } from 'rearguard';
import { createPool, workerPool } from 'rearguard';
import { filter, firstValueFrom, lastValueFrom, type Observable, toArray } from 'rxjs';
import { expect } from 'vitest';
import { isolation } from './isolation.js';

/** A task for `fixtures/any.worker.mjs`. `do` names the action to run. */
export type TestTask = { readonly do: string; readonly [detail: string]: unknown };

export const anyWorker: URL & WorkerSource<TestTask, unknown> = new URL('../fixtures/any.worker.mjs', import.meta.url);
export const fixture = (name: string): URL => new URL(`../fixtures/${name}`, import.meta.url);
/** The fixtures are JavaScript, so a test that needs the types of a worker writes them here. */
export const typedFixture = <T, R>(name: string): URL & WorkerSource<T, R> => fixture(name);

/** The outcome of a `workerPool` run. */
export interface Report {
  readonly results: unknown[];
  /** Undefined if it completed. */
  readonly failure: { readonly error: unknown } | undefined;
  readonly status: PoolStatus;
  readonly quorum: Quorum;
  readonly ms: number;
}

/** Runs a `workerPool` to the end, and checks that every task is accounted for and that no worker remains. */
export async function runPool(
  scheduler: WorkerPoolOptions<TestTask, unknown>['scheduler'],
  options: Partial<WorkerPoolOptions<TestTask, unknown>> = {},
): Promise<Report> {
  // Starting a worker dominates the cost of most tests, and a single task needs only one.
  const size = Array.isArray(scheduler) && scheduler.length === 1 ? 1 : 2;
  return report(workerPool({ size, isolation: isolation(), worker: anyWorker, ...options, scheduler }));
}

/** Creates a pool of two workers that run the action named by each task. */
export const open = (options: PoolOptions = {}): Pool<TestTask, unknown> =>
  createPool(anyWorker, { size: 2, isolation: isolation(), ...options });

export const echoes = (count: number): TestTask[] =>
  Array.from({ length: count }, (_, value) => ({ do: 'echo', value }));

/** Subscribes to a pool and waits for its end. */
export async function report(pool$: PoolObservable<unknown>): Promise<Report> {
  const startedAt = performance.now();
  const results: unknown[] = [];
  const failure = await new Promise<Report['failure']>((resolve) => {
    pool$.subscribe({
      next: (value) => results.push(value),
      error: (error) => resolve({ error }),
      complete: () => resolve(undefined),
    });
  });
  const ms = performance.now() - startedAt;
  const status = latest(pool$.status$);
  const quorum = latest(pool$.quorum$);
  expectConservation(status);
  expect(status).toMatchObject({ queued: 0, inFlight: 0, waitingRetry: 0 });
  expect(quorum.allStopped).toBe(true);
  expect(status.phase).toBe(failure ? 'failed' : 'stopped');
  return { results, failure, status, quorum, ms };
}

/** Returns the value that a stream emits on subscription. */
export function latest<V>(values$: Observable<V>): V {
  let value: { readonly value: V } | undefined;
  values$
    .subscribe((next) => {
      value = { value: next };
    })
    .unsubscribe();
  if (!value) throw new Error('nothing on subscription');
  return value.value;
}

/** Resolves with the first value that matches. */
export const until = <V>(values$: Observable<V>, which: (value: V) => boolean): Promise<V> =>
  firstValueFrom(values$.pipe(filter(which)));

/** Returns the ids of the workers in the quorum that are in one of the states. */
export const workersIn = ({ members }: Quorum, ...states: string[]): number[] =>
  members.flatMap(({ id, kind, state }) => (kind === 'worker' && states.includes(state) ? Number(id.slice(7)) : []));

/** Checks what must hold once a pool has ended. Waits for the end if the pool does not fail. */
export async function expectEnd(pool: Pick<Pool<TestTask, unknown>, 'status$' | 'quorum$'>): Promise<PoolStatus> {
  const status = await until(pool.status$, ({ phase }) => phase === 'stopped' || phase === 'failed');
  expectConservation(status);
  expect(status).toMatchObject({ queued: 0, inFlight: 0, waitingRetry: 0 });
  expect(latest(pool.quorum$).allStopped).toBe(true);
  return status;
}

/** Closes a pool and checks that it ended as it should, with every task accounted for. */
export async function closed(pool: Pool<TestTask, unknown>): Promise<PoolStatus> {
  await pool.close();
  return expectEnd(pool);
}

/** Checks that every task is counted in exactly one state. */
export function expectConservation(status: PoolStatus): void {
  const { pulled, enqueued, queued, inFlight, waitingRetry, done, failed, cancelled } = status;
  expect(queued + inFlight + waitingRetry + done + failed + cancelled).toBe(pulled + enqueued);
}

export const all = <V>(values$: Observable<V>): Promise<V[]> => lastValueFrom(values$.pipe(toArray()));

/** Counts the workers of a pool, including those that are starting or stopping. */
export const workerCount = ({ status$ }: { status$: Observable<PoolStatus> }): number =>
  latest(status$).workers.filter(({ state }) => state !== 'stopped' && state !== 'lost').length;
