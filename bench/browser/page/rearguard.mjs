import { createPool, solveWith } from 'rearguard';
import { from } from 'rxjs';

/** Starts two workers, and returns a function that runs a list of tasks on them. */
export function startPool() {
  const pool = createPool(() => new Worker('/worker.js', { type: 'module' }), { size: 2 });
  return (tasks, onResult, transferList) => from(tasks).pipe(solveWith(pool, { transferList })).forEach(onResult);
}
