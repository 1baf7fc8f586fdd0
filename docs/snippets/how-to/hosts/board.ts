import { type HostsOf, natsPool } from 'rearguard/nats';
import { serveBoard } from 'rearguard/report';
import { lastValueFrom, max } from 'rxjs';

const TOTAL = 1_000;

const name: HostsOf<typeof import('../primes.worker.js')> = 'primes';
const primes$ = natsPool({
  connection: process.env.NATS_URL ?? 'nats://127.0.0.1:4222',
  name,
  *scheduler(from) {
    for (let index = from; index < TOTAL; index++) yield 10 * (index + 1);
  },
  // Lets the board count the tasks that the scheduler has not given yet.
  total: TOTAL,
});

const board = await serveBoard(primes$, { port: Number(process.env.PORT ?? 8080), name: 'primes' });
console.log(`board at ${board.url}`);
console.log(`${await lastValueFrom(primes$.pipe(max()))} primes`);
await board.close();
