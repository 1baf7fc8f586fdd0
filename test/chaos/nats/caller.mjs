// Submits tasks until the file `finish` exists, then waits for their outcomes. It may be killed at any moment.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { lastValueFrom } from 'rxjs';
import { pullFrom, saveWith, solveWith } from '../../../dist/node/index.js';
import { fileJournal } from '../../../dist/node/journal.js';
import { createNatsQueue, remote } from '../../../dist/node/nats.js';
import { now, write } from './log.mjs';
import { addressOf, KEYS, outcomeOf, queueOptionsOf, retryOf, taskOf } from './workload.mjs';

const INTERVAL_MS = 15;

const settings = JSON.parse(process.argv[2]);
const { mode, features, folder, name, submitted } = settings;
const record = (outcome) => write(folder, 'results', `${name} ${outcome} ${now()}`);

/** Yields the tasks from number `first` on. Only those that no earlier caller has submitted are paced. */
async function* tasks(first) {
  for (let n = first; n < submitted; n++) yield taskOf(n, settings);
  for (let n = submitted; !existsSync(join(folder, 'finish')); n++) {
    write(folder, 'submitted', n);
    yield taskOf(n, settings);
    await pause(INTERVAL_MS);
  }
}

const MODES = {
  async queue() {
    const queue = createNatsQueue(queueOptionsOf(settings));
    // The server has confirmed all tasks of the previous caller except, perhaps, the last.
    for await (const task of tasks(Math.max(0, submitted - 1))) await queue.add(task, { id: task.id });
    while (await queue.counts().then(({ waiting, active }) => waiting + active > 0)) await pause(200);
    for await (const { data } of queue.deadLetters()) record(`${data?.id}/failed`);
    await queue.close();
  },
  async remote() {
    const results$ = pullFrom(tasks(0)).pipe(
      solveWith(remote(addressOf(settings)), {
        journal: fileJournal(join(folder, 'journal'), { id: ({ id }) => id, replay: 'none' }),
        ordered: features.includes('ordered'),
        key: features.includes('key') ? ({ id }) => id % KEYS : undefined,
        retry: retryOf(settings),
        deadLetters: ({ task }) => record(`${task.id}/failed`),
      }),
      saveWith((result) => record(outcomeOf(result, settings))),
    );
    await lastValueFrom(results$, { defaultValue: undefined });
  },
};

process.send('ready');
try {
  await MODES[mode]();
  // The process must now end by itself, which shows that no connection or timer is left.
  process.send({ complete: true }, () => process.disconnect());
} catch (error) {
  process.send({ failed: error.stack }, () => process.exit(1));
}
