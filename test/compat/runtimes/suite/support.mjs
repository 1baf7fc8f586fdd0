import { createPool, pullFrom, solveWith } from 'rearguard';
import { filter, firstValueFrom, lastValueFrom, toArray } from 'rxjs';
import { countUp, openCells, read, waitWhile } from '../../../fixtures/shared-cells.mjs';

/** How the workers are isolated: `node run.mjs FILE process`. An environment variable would need a permission in Deno. */
export const isolation = process.argv[3] === 'process' ? 'process' : 'thread';

/** A worker that runs the action that each task names. */
export const actions = new URL('./workers/actions.mjs', import.meta.url);

let shared;

/**
 * Provides a pool of two workers that the non-destructive checks of a file share, because workers are slow to start.
 */
export async function withSharedPool(use) {
  shared ??= createPool(actions, { size: 2, isolation });
  return use(shared);
}

export const closeSharedPool = () => shared?.terminate();

/** Creates a pool for the duration of `use`. */
export async function withPool(options, use, worker = actions) {
  const pool = createPool(worker, { size: 1, isolation, ...options });
  try {
    return await use(pool);
  } finally {
    await pool.terminate();
  }
}

/** All values of an Observable. */
export const all = (values$) => lastValueFrom(values$.pipe(toArray()));

/** The error with which a promise rejects. */
export const errorOf = (promise) =>
  promise.then(
    (value) => Promise.reject(new Error(`there was no error, but ${JSON.stringify(value)}`)),
    (error) => error,
  );

/** The first status of a pool that fulfils a condition. */
export const status = (pool, condition = () => true) => firstValueFrom(pool.status$.pipe(filter(condition)));

/** An observer that keeps the values: `deadLetters: letters` collects the dead letters in `letters.values`. */
export function collector() {
  const values = [];
  return { values, next: (value) => void values.push(value) };
}

/** Counters that workers can change: see `shared-cells.mjs`. */
export const sharedCells = (count) => openCells(isolation, count);

/** Holds tasks in their workers until it is opened: `{ do: 'hold', gate: gate.cells }`. */
export function gate() {
  const cells = sharedCells(2);
  return {
    cells,
    /** Resolves once `count` tasks have arrived. */
    async arrived(count) {
      for (let seen = read(cells, 1); seen < count; seen = read(cells, 1)) await waitWhile(cells, 1, seen);
    },
    open() {
      countUp(cells, 0);
    },
  };
}

/** Solves the tasks, and resolves with their outcomes. */
export async function outcomesOf(pool, tasks, options) {
  const outcomes = [];
  await all(pullFrom(tasks).pipe(solveWith(pool, { ...options, onOutcome: (outcome) => outcomes.push(outcome) })));
  return outcomes;
}
