import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./printing.worker.js')> = new URL('./printing.worker.js', import.meta.url);
const pool = createPool(worker, {
  size: 1,
  logs: 'capture',
});
pool.logs$.subscribe(({ workerId, taskId, text }) => console.log(`worker ${workerId}, task ${taskId}: ${text}`));

await pullFrom(['a', 'b', 'c'])
  .pipe(
    solveWith(pool, {
      maxCrashes: 1,
      deadLetters: {
        next({ error, history }) {
          const lines = history.flatMap(({ logs = [] }) => logs.map(({ text }) => text));
          console.log(`${error.message}. Its last lines: ${lines.join(', ')}`);
        },
      },
    }),
  )
  .forEach(() => {});

await pool.close();
