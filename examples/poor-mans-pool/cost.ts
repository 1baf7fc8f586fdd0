// Measures the overhead of the pool: the tasks of the demo without their delays.
//   node cost.ts
import { type WorkerOf, workerPool } from 'rearguard';
import type solver from './arithmetic.worker.ts';
import type { Task } from './tasks.ts';

const TASKS = 200_000;
const ROUNDS = 5;

function* trivial(): Generator<Task> {
  for (let number = 1; number <= TASKS; number++) yield { number, operation: 'add', a: number, b: 1, secs: 0 };
}

const worker: WorkerOf<typeof solver> = new URL('./arithmetic.worker.ts', import.meta.url);
const pool$ = workerPool({
  scheduler: trivial,
  worker,
  size: 2,
});

for (let round = 1; round <= ROUNDS; round++) {
  const beganAt = performance.now();
  let firstAt = 0;
  let lastAt = 0;
  await pool$.forEach(() => {
    lastAt = performance.now();
    firstAt ||= lastAt;
  });
  const endedAt = performance.now();
  const perSecond = Math.round((TASKS / (lastAt - firstAt)) * 1000);
  console.log(
    `${perSecond.toLocaleString('en')} tasks a second, ` +
      `first result after ${(firstAt - beganAt).toFixed(0)} ms, ` +
      `end ${(endedAt - lastAt).toFixed(0)} ms after the last result`,
  );
}
