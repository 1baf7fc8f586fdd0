import { createPool } from 'rearguard';

const pool = createPool(new URL('./square.worker.js', import.meta.url));

Promise.all([2, 3].map((number) => pool.run(number)))
  .then((squares) => console.log(squares.join(' ')))
  .finally(() => pool.close());
