import { createPool, solveWith } from 'rearguard';
import { from } from 'rxjs';

/** Starts two workers. */
export function startPool() {
  const pool = createPool(() => new Worker('/worker.js', { type: 'module' }), { size: 2 });
  return {
    run: (task) => pool.run(task),
    runAll: (tasks, onResult, transferList) => from(tasks).pipe(solveWith(pool, { transferList })).forEach(onResult),
  };
}
