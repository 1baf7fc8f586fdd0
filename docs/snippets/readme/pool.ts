import { openPool } from 'rearguard';

const pool = openPool<typeof import('./hash.worker.ts')>(new URL('./hash.worker.ts', import.meta.url));

const { sha256 } = await pool.run('package.json');
console.log(sha256);

await pool.close();
