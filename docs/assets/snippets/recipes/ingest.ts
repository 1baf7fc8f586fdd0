import { readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { DatabaseSync } from '@photostructure/sqlite';
import { drainOnSignals, mapAsync, type WorkerOf, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { showProgress } from 'rearguard/terminal';
import { bufferCount, concatAll, finalize } from 'rxjs';
import type { Row, default as solver } from './paragraphs.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./paragraphs.worker.js', import.meta.url);
const [api = 'http://localhost:8080', input = 'input', output = 'rows.db'] = process.argv.slice(2);

const db = new DatabaseSync(output, { timeout: 1_000 });
db.exec('CREATE TABLE IF NOT EXISTS saved (id PRIMARY KEY, text, embedding NOT NULL)');
db.exec('CREATE TABLE IF NOT EXISTS rejected (id PRIMARY KEY, text, reason)');
const insert = db.prepare('REPLACE INTO saved VALUES (?, ?, ?)');
const setAside = db.prepare('REPLACE INTO rejected VALUES (?, ?, ?)');
const handled = db.prepare(
  'SELECT 1 FROM saved WHERE id = $id UNION SELECT 1 FROM rejected WHERE id = $id',
);

async function save(batch: Row[], signal: AbortSignal): Promise<void> {
  // A retry or a resumed run continues with the rows that are left.
  const rows = batch.filter(({ id }) => !handled.get({ id }));
  if (!rows[0]) return;
  const response = await fetch(api, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(rows.map(({ text }) => text)),
    signal,
  });
  const body = await response.text();

  if (response.ok) {
    const embeddings: number[][] = JSON.parse(body);
    for (const [i, { id, text }] of rows.entries()) {
      insert.run(id, text, JSON.stringify(embeddings[i]));
    }
  } else if (response.status !== 422) {
    // Only 422 blames the data. Any other failure must leave the rows unhandled.
    const wait = 1_000 * Number(response.headers.get('retry-after'));
    throw Object.assign(new Error(`HTTP ${response.status}`), { wait });
  } else if (rows.length > 1) {
    for (const row of rows) await save([row], signal);
  } else {
    setAside.run(rows[0].id, rows[0].text, body);
    console.error(`Set aside ${rows[0].id}: ${body}`);
  }
}

const files$ = workerPool({
  scheduler: (await readdir(input)).sort().map((name) => join(input, name)),
  worker,
  queueCapacity: 2,
  journal: fileJournal(`${output}.journal`, { id: (path: string) => basename(path) }),
  onInterrupted: () => console.error('Interrupted. Run again to resume.'),
});
drainOnSignals(files$, { timeout: 10_000 });
showProgress(files$, { unit: 'file' });

files$
  .pipe(
    concatAll(),
    bufferCount(20),
    mapAsync((rows, { signal }) => save(rows, signal), {
      concurrency: 4,
      rate: { limit: 10, interval: 1_000 },
      timeout: 30_000,
      retry: {
        count: 5,
        delay: (error, retryCount) => (error as { wait?: number }).wait || 100 * 2 ** retryCount,
      },
      deadLetters({ error }) {
        console.error(`A batch is left for the next run: ${error.cause ?? error}`);
        process.exitCode ??= 1;
      },
    }),
    finalize(() => db.close()),
  )
  .subscribe();
