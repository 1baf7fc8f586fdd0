import { createPool, pullFrom, saveWith, solveWith, type WorkerOf } from 'rearguard';
import { createNatsQueue } from 'rearguard/nats';
import { lastValueFrom, merge } from 'rxjs';
import type solver from './count.worker.ts';

const connection = process.env.NATS_URL ?? 'nats://127.0.0.1:4222';
const shards = [0, 1, 2].map((shard) => createNatsQueue<string>({ connection, name: `texts-${shard}` }));

// Publishers spread their tasks over the shards.
const texts = ['one', 'two words', 'now three words'];
await Promise.all(texts.map((text, at) => shards[at % shards.length]?.add(text)));

// One pool consumes them all, and they share its workers.
const counter: WorkerOf<typeof solver> = new URL('./count.worker.ts', import.meta.url);
const pool = createPool(counter);
const streams = shards.map((shard) => {
  const { scheduler, worker, onOutcome } = shard.consume(pool, { untilEmpty: true });
  return pullFrom(scheduler).pipe(
    solveWith(worker, { onOutcome, processResult: (words, { data }) => `${data}: ${words}` }),
    saveWith((line) => console.log(line)),
  );
});
await lastValueFrom(merge(...streams), { defaultValue: undefined });
await Promise.all([pool.close(), ...shards.map((shard) => shard.close())]);
