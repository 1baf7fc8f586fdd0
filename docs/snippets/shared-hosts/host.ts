import { serveWorkers } from 'rearguard/nats';

const host = serveWorkers({
  connection: process.env.NATS_URL ?? 'nats://127.0.0.1:4222',
  name: 'reports',
  worker: new URL('./report.worker.js', import.meta.url),
  concurrency: 4,
  labels: process.argv.slice(2),
});

process.once('SIGTERM', () => host.close());
await host.closed;
