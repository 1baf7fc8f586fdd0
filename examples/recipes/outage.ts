import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type WorkerOf, workerPool } from 'rearguard';
import { count, lastValueFrom } from 'rxjs';
import type solver from './outage.worker.ts';

// This service has no order 13. Midway, it drops two connections and then answers twice with 503.
let requests = 0;
const service = createServer((request, response) => {
  requests++;
  if (requests === 50 || requests === 51) response.destroy();
  else if (requests === 52 || requests === 53) response.writeHead(503).end();
  else response.writeHead(request.url === '/orders/13' ? 404 : 200).end();
});
await once(service.listen(0, '127.0.0.1'), 'listening');
const { port } = service.address() as AddressInfo;

const worker: WorkerOf<typeof solver> = new URL('./outage.worker.ts', import.meta.url);
const orders$ = workerPool({
  scheduler: Array.from({ length: 200 }, (_, id) => `http://127.0.0.1:${port}/orders/${id}`),
  worker,
  size: 2,
  deadLetters: ({ index, error }) => console.log(`order ${index}: ${error.message}`),
});

console.log(`${await lastValueFrom(orders$.pipe(count()))} orders`);
service.close();
