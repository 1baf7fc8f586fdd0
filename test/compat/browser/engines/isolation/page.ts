import { createPool } from 'rearguard';

export async function double(n: number, firstScripts: string[] = []) {
  const worker = () => new Worker(firstScripts.shift() ?? '/double.worker.js', { type: 'module' });
  await using pool = createPool<number, unknown>(worker, { size: 1 });
  return await pool.run(n);
}
