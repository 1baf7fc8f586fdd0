import { Tinypool } from 'tinypool';

const pool = new Tinypool({ filename: new URL('../fibonacci.worker.js', import.meta.url).href });

const results = await Promise.all([10, 20, 30].map((n) => pool.run(n)));
console.log(results);

await pool.destroy();
