// A host of the run in docs/images/lost-host.json. It prints its events as lines of JSON, with the time of the system clock.
//   node scripts/pictures/recorded-host.mjs NATS_URL
import { setTimeout as sleep } from 'node:timers/promises';
import { serveWorkers } from 'rearguard/nats';
import { inlineWorker } from 'rearguard/testing';

const WORKERS = [1, 2];
const note = (event, worker, task) => console.log(JSON.stringify({ now: Date.now(), event, task, worker }));

const host = serveWorkers({
  connection: process.argv[2],
  name: 'recorded',
  run: 'main',
  size: WORKERS.length,
  worker: inlineWorker(async ({ name, ms }, { workerId }) => {
    note('task:start', workerId, name);
    await sleep(ms);
    note('task:end', workerId, name);
    return name;
  }),
});
await host.closed;
for (const worker of WORKERS) note('worker:stopped', worker);
