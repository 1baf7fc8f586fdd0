// The publisher of the chaos run. It goes on after the last task that was confirmed, and may be killed at any line.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { openNatsQueue } from '../../../dist/node/nats.js';
import { now, write } from './log.mjs';
import { ballastOf, queueOptionsOf, taskOf } from './workload.mjs';

const settings = JSON.parse(process.argv[2]);
const { folder, life, from } = settings;

const queue = openNatsQueue(queueOptionsOf(settings));
process.send('ready');
try {
  for (let n = from; !existsSync(join(folder, 'calm')); n++) {
    await queue.add({ ...taskOf(n, settings), ballast: ballastOf(`${n}`, settings) }, { id: `${n}` });
    write(folder, 'made', n);
    await pause(15);
  }
  while (await queue.counts().then(({ waiting, held }) => waiting + held > 0)) await pause(200);
  for await (const { data } of queue.deadLetters()) write(folder, 'results', `${life} ${data?.id}/failed ${now()}`);
  await queue.close();
  process.send({ complete: true }, () => process.disconnect());
} catch (error) {
  process.send({ failed: `${error.stack}` }, () => process.exit(1));
}
