import { Pool } from 'pg';
import { type WorkerOf, withPayload, workerPool } from 'rearguard';
import { lastValueFrom } from 'rxjs';
import type solver from './count.worker.ts';
import { save } from './save.ts';

const database = new Pool({ connectionString: process.env.BROKER_URL });
await database.query('CREATE TABLE IF NOT EXISTS progress AS SELECT 0 AS last_id');

type Row = { id: number; json: string };

async function* rowsAfter(last: number): AsyncGenerator<Row> {
  for (;;) {
    const { rows } = await database.query('SELECT id, json FROM texts WHERE id > $1 ORDER BY id LIMIT 100', [last]);
    if (rows.length === 0) return;
    yield* rows;
    last = rows.at(-1).id;
  }
}

const [{ last_id }] = (await database.query('SELECT last_id FROM progress')).rows;
const worker: WorkerOf<typeof solver> = new URL('./count.worker.ts', import.meta.url);
const counts$ = workerPool({
  scheduler: rowsAfter(last_id),
  worker: withPayload(worker, (row: Row) => JSON.parse(row.json)),
  ordered: true,
  async onOutcome(outcome) {
    if (outcome.status === 'cancelled') return;
    if (outcome.status === 'done') await save(outcome.value);
    else {
      console.error(`row ${outcome.task.id} has failed`);
      process.exitCode = 1;
    }
    await database.query('UPDATE progress SET last_id = $1', [outcome.task.id]);
  },
});

await lastValueFrom(counts$, { defaultValue: undefined });
await database.end();
