import { setTimeout } from 'node:timers/promises';
import { Client, Pool } from 'pg';
import Cursor from 'pg-cursor';
import { drainOnSignals, type WorkerOf, withPayload, workerPool } from 'rearguard';
import { lastValueFrom } from 'rxjs';
import type solver from './count.worker.js';
import { save } from './save.js';

type Row = { id: number; json: string };

const LEASE_MS = Number(process.env.LEASE_MS ?? 60_000);
const FREE = `state = 'open' AND leased_until < now()`;
const LEASE = `UPDATE texts SET leased_until = now() + $2 * interval '1 ms'
  WHERE id IN (SELECT id FROM texts WHERE id = ANY($1) AND ${FREE} FOR UPDATE SKIP LOCKED) RETURNING id, json`;

const lost = new AbortController();
const fail = (error: Error) => lost.abort(error);

const connectionString = process.env.BROKER_URL;
const database = new Pool({ connectionString, max: 4 }).on('error', fail);
const reader = new Client({ connectionString }).on('error', fail);
await reader.connect();

const release = ({ id }: Row) => database.query(`UPDATE texts SET leased_until = '-infinity' WHERE id = $1`, [id]);

async function* rows(_from: number, signal: AbortSignal) {
  let page: Row[] = [];
  try {
    for (; ; await setTimeout(1_000, undefined, { signal })) {
      const cursor = reader.query(new Cursor<Pick<Row, 'id'>>(`SELECT id FROM texts WHERE ${FREE} ORDER BY id`));
      for (let seen = await cursor.read(100); seen.length > 0 && !signal.aborted; seen = await cursor.read(100)) {
        // The cursor reads a snapshot, so another consumer may have leased these rows since.
        page = (await database.query<Row>(LEASE, [seen.map(({ id }) => id), LEASE_MS])).rows;
        while (page.length > 0) yield page.shift() as Row;
      }
    }
  } finally {
    await Promise.all(page.map(release));
  }
}

const worker: WorkerOf<typeof solver> = new URL('./count.worker.js', import.meta.url);
const counts$ = workerPool({
  scheduler: rows,
  worker: withPayload(worker, (row: Row) => JSON.parse(row.json)),
  signal: lost.signal,
  queueCapacity: 100,
  processConcurrency: 50,
  // Unfinished tasks stay with the broker, so a shutdown needs no warning.
  onInterrupted: () => undefined,
  async onOutcome(outcome) {
    if (outcome.status === 'cancelled') return void (await release(outcome.task));
    if (outcome.status === 'done') await save(outcome.value);
    await database.query('UPDATE texts SET state = $2 WHERE id = $1', [outcome.task.id, outcome.status]);
  },
});

drainOnSignals(counts$);
await lastValueFrom(counts$, { defaultValue: undefined });
await Promise.all([reader.end(), database.end()]);
