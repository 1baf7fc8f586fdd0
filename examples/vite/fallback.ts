import { createPool, type WorkerOf } from 'rearguard';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = () =>
  new Worker(new URL('./primes.worker.ts', import.meta.url), { type: 'module' });

export async function openPool() {
  const pool = createPool(worker, { size: 2 });
  try {
    await pool.waitUntilReady();
    return pool;
  } catch (error) {
    console.warn('Using the main thread', error);
    await pool.terminate().catch(() => {});
  }

  const { inlineWorker } = await import('rearguard/testing');
  const { default: inline } = await import('./primes.worker.ts');
  const solve: typeof inline.solve = async (task, context) => {
    await new Promise((resolve) => setTimeout(resolve));
    return inline.solve(task, context);
  };
  return createPool(inlineWorker({ ...inline, solve }), { size: 1 });
}
