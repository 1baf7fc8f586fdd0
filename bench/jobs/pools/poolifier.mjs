import { fileURLToPath } from 'node:url';
import { FixedThreadPool } from 'poolifier';
import { windowed } from '../../speed/contestants/windowed.mjs';

export function open(size, { width, perWorker }) {
  const pool = new FixedThreadPool(
    size,
    fileURLToPath(new URL('../workers/poolifier.mjs', import.meta.url)),
    perWorker && { enableTasksQueue: true, tasksQueueOptions: { concurrency: perWorker } },
  );
  return { stream: windowed((task) => pool.execute(task), width) };
}
