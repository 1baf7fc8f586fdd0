import { openPool } from 'rearguard';

export async function double(n: number) {
  await using pool = openPool<number, unknown>(() => new Worker('/double.worker.js', { type: 'module' }), { size: 1 });
  return await pool.run(n);
}
