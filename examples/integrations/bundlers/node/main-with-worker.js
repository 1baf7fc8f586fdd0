import { createPool } from 'rearguard';
// biome-ignore lint/style/useNodejsImportProtocol: webpack only finds the worker file if the name has no "node:".
import { Worker } from 'worker_threads';

const pool = createPool(() => new Worker(new URL('./square.worker.js', import.meta.url)));

Promise.all([2, 3].map((number) => pool.run(number)))
  .then((squares) => console.log(squares.join(' ')))
  .finally(() => pool.close());
