import { setTimeout } from 'node:timers/promises';
import { Pool } from 'pg';
import { drainOnSignals, type WorkerOf, withPayload, workerPool } from 'rearguard';
import { lastValueFrom } from 'rxjs';
import type solver from './count.worker.ts';
import { save } from './save.ts';

type Row = { id: number; json: string };

const LEASE_MS = Number(process.env.LEASE_MS ?? 60_000);
const LEASE_PAGE = `
  WITH page AS (
    SELECT id FROM texts WHERE state = 'open' AND leased_until < now()
    ORDER BY id LIMIT 100 FOR UPDATE SKIP LOCKED
  )
  UPDATE texts SET leased_until = now() + $1 * interval '1 ms'
  WHERE id IN (SELECT id FROM page) RETURNING id, json`;

const lost = new AbortController();
const database = new Pool({ connectionString: process.env.BROKER_URL, max: 4 });
database.on('error', (error) => lost.abort(error));

const release = ({ id }: Row) => database.query(`UPDATE texts SET leased_until = '-infinity' WHERE id = $1`, [id]);

async function* rows(_from: number, signal: AbortSignal) {
  let page: Row[] = [];
  try {
    while (!signal.aborted) {
      page = (await database.query<Row>(LEASE_PAGE, [LEASE_MS])).rows;
      if (page.length === 0) await setTimeout(1_000, undefined, { signal });
      while (page.length > 0) yield page.shift() as Row;
    }
  } finally {
    await Promise.all(page.map(release));
  }
}

const worker: WorkerOf<typeof solver> = new URL('./count.worker.ts', import.meta.url);
const counts$ = workerPool({
  scheduler: rows,
  worker: withPayload(worker, (row: Row) => JSON.parse(row.json)),
  signal: lost.signal,
  queueCapacity: 100,
  processConcurrency: 50,
  // Unfinished tasks stay with the broker, so a shutdown is no error.
  onInterrupted: () => undefined,
  async onOutcome(outcome) {
    if (outcome.status === 'cancelled') return void (await release(outcome.task));
    if (outcome.status === 'done') await save(outcome.value);
    await database.query('UPDATE texts SET state = $2 WHERE id = $1', [outcome.task.id, outcome.status]);
  },
});

drainOnSignals(counts$);
await lastValueFrom(counts$, { defaultValue: undefined });
await database.end();
