import { fileURLToPath } from 'node:url';
import { FixedThreadPool } from 'poolifier';
import { TIMEOUT_MS, WORKERS } from '../limits.mjs';
import { oneByOne } from './one-by-one.mjs';

/** Uses the tasks queue and, by default, restarts workers. The timeout is an abort signal. */
export default async function poolifier(resourceLimits) {
  const pool = new FixedThreadPool(WORKERS, fileURLToPath(new URL('../workers/poolifier.mjs', import.meta.url)), {
    enableTasksQueue: true,
    errorHandler: () => undefined,
    workerOptions: { resourceLimits },
  });
  // Without a listener, the error event of a crashed worker would be an uncaught exception.
  pool.emitter.on('error', () => undefined);
  return {
    submit: oneByOne((task) =>
      pool.execute(task, undefined, task.fault === 'hang' ? AbortSignal.timeout(TIMEOUT_MS) : undefined),
    ),
    close: () => pool.destroy(),
  };
}
