// A controller of the chaos run. It writes every outcome to a file and reports when the run is complete. It may be killed at any line.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { natsPool } from '../../../dist/node/nats.js';
import { now, write } from './log.mjs';
import { ballastOf, optionsOf, outcomeOf, taskOf } from './workload.mjs';

const settings = JSON.parse(process.argv[2]);
const { url, folder, run, life, servers, ackWait } = settings;

const calm = join(folder, `${run}.calm`);
const record = (outcome) => write(folder, `${run}.results`, `${life} ${outcome} ${now()}`);
const dispatch = (line) => write(folder, `${run}.dispatch`, `${life} ${line}`);
const options = optionsOf(settings);

function recordedPriority(task) {
  // By then it is in the queue.
  setImmediate(() => dispatch(`queued ${task.id}`));
  return options.priority(task);
}

const pool$ = natsPool({
  connection: url,
  name: 'chaos',
  run,
  replicas: servers,
  // There are tasks until the last fault is over. Then a file says how many the earlier controllers have made.
  *scheduler(from) {
    for (let n = from; !existsSync(calm) || n < Number(readFileSync(calm, 'utf8')); n++) {
      write(folder, `${run}.made`, n);
      yield { ...taskOf(n, settings), run, ballast: ballastOf(`${n}`, settings) };
    }
  },
  ...options,
  priority: options.priority && recordedPriority,
  deadLetters: { next: ({ task }) => record(`${task.id}/failed`) },
  // Every fault may hit the same task.
  maxAttempts: 20,
  queueCapacity: 100,
  resultCapacity: 100,
  ackWait,
});
pool$.observe({
  started(_, sent) {
    const ms = now();
    for (const { value, queuedAt } of sent) dispatch(`sent ${value.id} ${value.key} ${ms} ${queuedAt}`);
  },
});
let status;
pool$.status$.subscribe((latest) => {
  status = latest;
});
pool$.subscribe({
  next: (value) => record(outcomeOf(value, settings)),
  error: (error) => process.send({ failed: `${error.name}: ${error.stack}` }, () => process.disconnect()),
  complete: () => process.send({ complete: true, status }, () => process.disconnect()),
});
process.send('ready');
