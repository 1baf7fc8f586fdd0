import { pullFrom, solveWith } from 'rearguard';
import { remote } from 'rearguard/nats';

const connection = process.env.NATS_URL ?? 'nats://127.0.0.1:4222';
const [shard = 0, shards = 1] = process.argv.slice(2).map(Number);
const counter = remote<typeof import('./count.worker.ts')>({ connection, name: `words-${shard}` });

const texts = ['one', 'two words', 'now three words'];
pullFrom(texts.filter((_, index) => index % shards === shard))
  .pipe(solveWith(counter, { ordered: true }))
  .subscribe(console.log);
