// A consumer of the chaos run: a plain pool on the queue. It writes each result to a file before it is acknowledged.
import { workerPool } from '../../../dist/node/index.js';
import { openNatsQueue } from '../../../dist/node/nats.js';
import { now, write } from './log.mjs';
import { optionsOf, outcomeOf, queueOptionsOf, SLOTS } from './workload.mjs';

const settings = JSON.parse(process.argv[2]);
const { folder, name, life } = settings;

const end = (failed) => process.send({ failed }, () => process.exit(1));

workerPool({
  ...openNatsQueue(queueOptionsOf(settings)).consume(),
  ...optionsOf(settings),
  worker: new URL('./chaos.worker.mjs', import.meta.url),
  size: 2,
  concurrency: SLOTS / 2,
  setupData: { folder, name },
  processResult: (value) => write(folder, 'results', `${life} ${outcomeOf(value, settings)} ${now()}`),
}).subscribe({ error: (error) => end(`${error.stack}`), complete: () => end('no more tasks') });
process.send('ready');
