import { type WorkerOf, workerPool } from 'rearguard';
import { filter } from 'rxjs';
import type solver from './account.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./account.worker.ts', import.meta.url);
const bookings$ = workerPool({
  scheduler: [
    { account: 'ann', amount: 40 },
    { account: 'ann', amount: 10 },
    { account: 'bob', amount: 20 },
    { account: 'ann', amount: 1 },
  ],
  worker,
  size: 3,
  key: ({ account }) => account,
});

bookings$.pipe(filter((booking) => booking.startsWith('ann'))).subscribe((booking) => console.log(booking));
