import { createPool, pullFrom, solveWith } from '../../../dist/node/index.js';
import { TIMEOUT_MS, WORKERS } from '../limits.mjs';

/** Submits all tasks as one stream, with a timeout and `retry` retries. */
export default async function rearguard(resourceLimits, retry) {
  const pool = createPool(new URL('../workers/rearguard.mjs', import.meta.url), {
    size: WORKERS,
    gracePeriod: 200,
    resourceLimits,
  });
  return {
    submit(tasks, settled) {
      const onOutcome = ({ task, status, value, error }) => settled(task, status === 'done' ? { value } : { error });
      pullFrom(tasks)
        .pipe(solveWith(pool, { timeout: TIMEOUT_MS, retry, onOutcome }))
        .subscribe({
          error(error) {
            for (const task of tasks) settled(task, { error });
          },
        });
    },
    close: () => pool.close(),
  };
}
