import { randomUUID } from 'node:crypto';
import { Redis } from 'ioredis';
import { drainOnSignals, type WorkerOf, withPayload, workerPool } from 'rearguard';
import { lastValueFrom } from 'rxjs';
import type solver from './count.worker.ts';
import { save } from './save.ts';

/** Added with `XADD texts * json '{"id":1,"text":"two words"}'`. */
type Entry = [id: string, fields: ['json', string]];

const LEASE_MS = Number(process.env.LEASE_MS ?? 60_000);
const me = randomUUID();

// Reconnection is disabled, so a lost connection ends the run.
const redis = new Redis(process.env.BROKER_URL ?? 'redis://localhost', {
  retryStrategy: null,
  enableAutoPipelining: true,
});
const reader = redis.duplicate();
await redis.xgroup('CREATE', 'texts', 'counters', 0, 'MKSTREAM').catch((error) => {
  if (!error.message.startsWith('BUSYGROUP')) throw error;
});

/** Makes an entry look abandoned, so that the next consumer claims it at once. */
const release = ([id]: Entry) => redis.xclaim('texts', 'counters', me, 0, id, 'IDLE', LEASE_MS, 'JUSTID');

async function* entries(_from: number, signal: AbortSignal) {
  let start = '0-0';
  let page: Entry[] = [];
  try {
    while (!signal.aborted) {
      [start, page] = (await redis.xautoclaim('texts', 'counters', me, LEASE_MS, start)) as [string, Entry[]];
      if (page.length === 0) {
        const read = await reader.xreadgroup(
          'GROUP',
          'counters',
          me,
          'COUNT',
          100,
          'BLOCK',
          1_000,
          'STREAMS',
          'texts',
          '>',
        );
        page = (read?.[0]?.[1] ?? []) as Entry[];
      }
      while (page.length > 0) yield page.shift() as Entry;
    }
  } finally {
    await Promise.all(page.map(release));
  }
}

const worker: WorkerOf<typeof solver> = new URL('./count.worker.ts', import.meta.url);
const counts$ = workerPool({
  scheduler: entries,
  worker: withPayload(worker, ([, [, json]]: Entry) => JSON.parse(json)),
  queueCapacity: 100,
  processConcurrency: 50,
  // Unfinished tasks stay with the broker, so a shutdown is no error.
  onInterrupted: () => undefined,
  async onOutcome(outcome) {
    const [id, fields] = outcome.task;
    if (outcome.status === 'cancelled') return void (await release(outcome.task));
    if (outcome.status === 'done') await save(outcome.value);
    else await redis.xadd('failed', '*', ...fields, 'error', outcome.error.message);
    await redis.xack('texts', 'counters', id);
  },
});

drainOnSignals(counts$);
await lastValueFrom(counts$, { defaultValue: undefined });
await Promise.all([reader.quit(), redis.quit()]);
