import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type HostsOf, openNatsPool } from 'rearguard/nats';

const name: HostsOf<typeof import('./report.worker.js')> = 'reports';
const pool = openNatsPool({
  connection: process.env.NATS_URL ?? 'nats://127.0.0.1:4222',
  name,
  maxQueue: 100,
  // For all web servers together.
  shared: { concurrency: 20, perKey: { concurrency: 1 }, ids: true },
});

const server = createServer(async (request, response) => {
  const query = new URLSearchParams(request.url?.split('?')[1]);
  const tenant = query.get('tenant') ?? 'guest';
  const pages = Number(query.get('pages') ?? 1);
  const left = new AbortController();
  response.on('close', () => left.abort());
  response.flushHeaders();
  try {
    const report = await pool.run(pages, {
      key: tenant,
      id: `${tenant}/${pages}`,
      priority: tenant === 'guest' ? 0 : 10,
      on: pages > 100 ? 'large' : undefined,
      timeout: 60_000,
      signal: left.signal,
      onProgress: (page) => response.write(`page ${page}\n`),
    });
    response.end(`${report}\n`);
  } catch (error) {
    response.end(`failed: ${(error as Error).name}\n`);
  }
});

server.listen(Number(process.env.PORT ?? 3000), '127.0.0.1', () => {
  console.log(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
});
process.once('SIGTERM', () => server.close(() => pool.close()));
