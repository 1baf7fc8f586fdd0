import { workerPool } from 'rearguard';

const worker = new URL('../before/fibonacci.worker.js', import.meta.url);
let sum = 0;

await workerPool({ scheduler: [10, 20, 30], worker }).forEach((result) => {
  sum += result;
});

console.log(sum);
