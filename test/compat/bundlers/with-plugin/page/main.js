import { openPool } from 'rearguard';

const pool = openPool(new URL('./square.worker.js', import.meta.url));

Promise.all([2, 3].map((number) => pool.run(number))).then((squares) => {
  document.body.textContent = squares.join(' ');
});
