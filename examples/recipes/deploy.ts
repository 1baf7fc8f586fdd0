import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createPool } from 'rearguard';

// With `size: 1`, a deployment that cannot start would leave the pool without a worker.
const pool = createPool(new URL('./primes.worker.ts', import.meta.url), { size: 2 });

process.on('SIGHUP', () => {
  pool.recycleWorkers().then(
    () => console.log('deployed'),
    // The old workers go on serving. Restore the file soon: a crashed worker's replacement loads
    // it.
    (error) => console.error(`deployment failed: ${error}`),
  );
});

await pool.waitUntilReady();
const server = createServer(async (_, response) => {
  try {
    response.end(`${await pool.run(100)}`);
  } catch {
    response.writeHead(500).end();
  }
});
await once(server.listen(Number(process.argv[2] ?? 8080)), 'listening');
console.log(`listening on port ${(server.address() as AddressInfo).port}`);
