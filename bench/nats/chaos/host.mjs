// A host of the chaos run.
import { serveWorkers } from '../../../dist/node/nats.js';
import { SLOTS } from './workload.mjs';

const { url, folder, name } = JSON.parse(process.argv[2]);

const host = serveWorkers({
  connection: url,
  name: 'chaos',
  worker: new URL('./chaos.worker.mjs', import.meta.url),
  size: 2,
  concurrency: SLOTS / 2,
  setupData: { folder, name },
});
process.send('ready');
await host.closed.catch((error) => process.send({ failed: `${error.stack ?? error}` }));
process.disconnect();
