import { createPool, type WorkerOf } from 'rearguard';
import type solver from './account.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./account.worker.ts', import.meta.url);
const pool = createPool(worker, {
  size: 1,
  perKey: { concurrency: 2, rate: { limit: 100, interval: 1000 }, fair: true },
});

async function book(account: string, amount: number) {
  console.log(await pool.run({ account, amount }, { key: account }));
}

await Promise.all([book('ann', 1), book('ann', 2), book('ann', 3), book('bob', 1), book('bob', 2)]);

await pool.close();
