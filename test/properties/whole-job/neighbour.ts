// A second job on the pool of the plan's job. Its tasks are numbers, and are their own results.
import { mapAsync, type Pool, pullFrom, solveWith } from 'rearguard';
import { noop, takeWhile } from 'rxjs';
import type { Plan } from './plan.js';
import { pause, type Run, STOP } from './run.js';

type Neighbour = NonNullable<Plan['neighbour']>;

/** The number of results that it saves if nothing stops its pool. */
export const resultCountOf = ({ tasks, endsBy }: Neighbour): number => (endsBy ? Math.floor(tasks / 2) : tasks);

export async function solveForNeighbour(task: number, { ms }: Neighbour): Promise<number> {
  await pause(ms);
  return task;
}

/** Never rejects. */
export function runNeighbour(run: Run, pool: Pool<number, number>, neighbour: Neighbour): Promise<void> {
  const end = resultCountOf(neighbour);
  const save = async (result: number): Promise<void> => {
    if (result === end) throw STOP;
    await pause(neighbour.saveMs);
    run.record('neighbour saved', [`${result}`]);
  };
  const results$ = pullFrom(Array(neighbour.tasks).keys()).pipe(
    solveWith(pool, { ordered: true }),
    takeWhile((result) => neighbour.endsBy !== 'leaving' || result < end),
    mapAsync(save),
  );
  return results$.forEach(noop).catch((error) => {
    if (error !== STOP) run.neighbourError = error;
  });
}
