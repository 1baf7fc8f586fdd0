import { Pool, spawn, Worker } from 'threads';

const pool = Pool(() => spawn(new Worker('./fibonacci.worker.js')));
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
