// The controller of the chaos run. It writes every outcome to a file and reports when the run is complete. It may be killed at any line.
import { appendFileSync, existsSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { natsPool } from '../../../dist/node/nats.js';
import { optionsOf, taskOf } from './workload.mjs';

const settings = JSON.parse(process.argv[2]);
const { url, tasks, bytes, life, results, dispatch, calm } = settings;

const ballast = 'x'.repeat(bytes);
const record = (outcome) => appendFileSync(results, `${life} ${outcome}\n`);
const options = optionsOf(settings);

function recordedPriority(task) {
  // By then it is in the queue.
  setImmediate(() => appendFileSync(dispatch, `${life} queued ${task.id}\n`));
  return options.priority(task);
}

const pool$ = natsPool({
  connection: url,
  name: 'chaos',
  async *scheduler(from) {
    for (let n = from; n < tasks; n++) yield { ...taskOf(n, settings), ballast };
    // The run must not be over before the last kill.
    while (!existsSync(calm)) await pause(20);
  },
  ...options,
  priority: options.priority && recordedPriority,
  deadLetters: { next: ({ task }) => record(`${task.id}/failed`) },
  // Every kill may hit the same task.
  maxAttempts: settings.kills + 3,
  queueCapacity: 100,
  resultCapacity: 100,
  ackWait: 1_500,
  leaseTimeout: 500,
});
pool$.observe({
  started(_, sent) {
    // This clock is the same in all processes.
    const ms = Number(process.hrtime.bigint()) / 1e6;
    for (const { value, queuedAt } of sent)
      appendFileSync(dispatch, `${life} sent ${value.id} ${value.key} ${ms} ${queuedAt}\n`);
  },
});
let status;
pool$.status$.subscribe((now) => {
  status = now;
});
pool$.subscribe({
  next: (value) => record(value.ballast === ballast ? value.outcome : 'damaged'),
  error: (error) => process.send({ failed: `${error.stack ?? error}`, status }, () => process.disconnect()),
  complete: () => process.send({ complete: true, status }, () => process.disconnect()),
});
process.send('ready');
