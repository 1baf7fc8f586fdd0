import { type HostsOf, natsPool } from 'rearguard/nats';
import { lastValueFrom, reduce } from 'rxjs';

const MAX = 100_000;

/** Yields the tasks from index `from` on. The task at index 0 is the number 1. */
function* numbers(from: number): Generator<number> {
  for (let n = from + 1; n <= MAX; n++) yield n;
}

const name: HostsOf<typeof import('./divisors.worker.js')> = 'divisors';
const counts$ = natsPool({
  connection: process.env.NATS_URL ?? 'nats://127.0.0.1:4222',
  name,
  scheduler: numbers,
});

const most$ = counts$.pipe(
  reduce((best, each) => (each.count > best.count || (each.count === best.count && each.n < best.n) ? each : best)),
);
const { n, count } = await lastValueFrom(most$);
console.log(`the most divisors up to ${MAX.toLocaleString('en')} has ${n}: ${count}`);
