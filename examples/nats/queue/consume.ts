import { saveWith, type WorkerOf, workerPool } from 'rearguard';
import { createNatsQueue } from 'rearguard/nats';
import { lastValueFrom } from 'rxjs';
import type solver from './count.worker.ts';

const queue = createNatsQueue<string>({ connection: process.env.NATS_URL ?? 'nats://127.0.0.1:4222', name: 'texts' });
const worker: WorkerOf<typeof solver> = new URL('./count.worker.ts', import.meta.url);

const counts$ = workerPool({
  ...queue.consume(worker, { untilEmpty: true }),
  processResult: (words, message) => ({ text: message.data, words }),
});
// Save the result here. The task is acknowledged afterwards.
const saved$ = counts$.pipe(saveWith(({ text, words }) => console.log(`${text}: ${words}`)));
await lastValueFrom(saved$, { defaultValue: undefined });
await queue.close();
