import { openPool } from 'rearguard';

const pool = openPool<number, string>(new URL('./pages.worker.js', import.meta.url), { size: 1 });

console.log(await pool.run(4, { onProgress: (share: number) => console.log(`${share * 100}%`) }));

await pool.close();
