import { Pool, spawn, Worker } from 'rearguard/threads';

const pool = Pool(() => spawn(new Worker('../before/fibonacci.worker.js')));
let sum = 0;

for (const n of [10, 20, 30]) {
  pool.queue(async (fibonacci) => {
    const result = await fibonacci(n);
    sum += result;
  });
}

await pool.completed();
await pool.terminate();
console.log(sum);
