// A host of the chaos run.
import { serveWorkers } from '../../../dist/node/nats.js';

const { url, slots, attempts, name, ms } = JSON.parse(process.argv[2]);

const host = serveWorkers({
  connection: url,
  name: 'chaos',
  worker: new URL('./chaos.worker.mjs', import.meta.url),
  size: Math.min(2, slots),
  concurrency: Math.ceil(slots / 2),
  slots,
  setupData: { attempts, name, ms },
});
process.send('ready');
await host.closed.catch((error) => process.send({ failed: `${error.stack ?? error}` }));
process.disconnect();
