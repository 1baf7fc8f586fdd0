import { type WorkerOf, withPayload, workerPool } from 'rearguard';
import type solver from './count.worker.ts';

const messages = ['{"id":1,"text":"two words"}', 'not JSON'].map((body) => ({
  body,
  ack: () => console.log(`Acknowledged ${body}`),
  reject: () => console.log(`Rejected ${body}`),
  requeue: () => console.log(`Returned ${body}`),
}));
type Message = (typeof messages)[number];

const worker: WorkerOf<typeof solver> = new URL('./count.worker.ts', import.meta.url);

workerPool({
  scheduler: messages,
  worker: withPayload(worker, (message: Message) => JSON.parse(message.body)),
  ordered: true,
  onOutcome(outcome) {
    if (outcome.status === 'cancelled') return outcome.task.requeue();
    if (outcome.status === 'failed') return outcome.task.reject();
    console.log(`Saved ${outcome.value.words} words`);
    outcome.task.ack();
  },
}).subscribe();
