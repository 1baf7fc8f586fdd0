import { openPool, solveWith } from 'rearguard';
import { from } from 'rxjs';

/** Starts two workers, and returns a function that runs a list of tasks on them. */
export function startPool() {
  const pool = openPool(() => new Worker('/worker.js', { type: 'module' }), { size: 2 });
  return (tasks, onResult, transferTask) => from(tasks).pipe(solveWith(pool, { transferTask })).forEach(onResult);
}
