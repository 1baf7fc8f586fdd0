import { createPool, solveWith } from 'rearguard';
import { lastValueFrom, of } from 'rxjs';

const poolOf = (name) => createPool(() => new Worker(`/${name}.worker.js`, { type: 'module' }), { size: 1 });

export const solve = (worker, task) => lastValueFrom(of(task).pipe(solveWith(poolOf(worker))));

export async function closedAfterCancellation() {
  const closed = new Set();
  ImageBitmap.prototype.close = function () {
    closed.add(this);
  };
  const pool = poolOf('bitmaps');
  // A call takes one result, so it cancels the Observable before any of its values arrives.
  await pool
    .solver('emit')
    .run(3)
    .catch(() => {});
  await pool.solver('ping').run(0);
  return closed.size;
}
