// Posts the paragraphs of text files to a service, and saves its answers in SQLite. Run it with the
// URL of the service, the folder and the database. To resume, run the same command again.

import { readdir, realpath } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import {
  batch,
  drainOnSignals,
  type MapAsyncContext,
  RetryAfterError,
  saveWith,
  type WorkerOf,
  workerPool,
} from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { showProgress } from 'rearguard/terminal';
import { concatAll, finalize } from 'rxjs';
import type { Row, default as solver } from './paragraphs.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./paragraphs.worker.ts', import.meta.url);
const [api = 'http://localhost:8080', input = 'input', output = 'rows.db'] = process.argv.slice(2);

const db = new DatabaseSync(output, { timeout: 1_000 });
db.exec('CREATE TABLE IF NOT EXISTS saved (id PRIMARY KEY, text, embedding NOT NULL)');
db.exec('CREATE TABLE IF NOT EXISTS rejected (id PRIMARY KEY, text, reason)');
const insert = db.prepare('REPLACE INTO saved VALUES (?, ?, ?)');
const setAside = db.prepare('REPLACE INTO rejected VALUES (?, ?, ?)');
const handled = db.prepare(
  'SELECT 1 FROM saved WHERE id = $id UNION SELECT 1 FROM rejected WHERE id = $id',
);

const tokensIn = ({ text }: Row) => Math.ceil(text.length / 4);

/** Retry-After holds seconds or a date. If it is missing, invalid or past, this waits a second. */
function waitAfter({ headers }: Response): number {
  const header = headers.get('retry-after') ?? '';
  const wait = 1_000 * Number(header) || Date.parse(header) - Date.now();
  return wait > 0 ? Math.min(wait, 3_600_000) : 1_000;
}

async function save(given: Row[], context: MapAsyncContext): Promise<void> {
  // A retry or a resumed run continues with the rows that are left.
  const rows = given.filter(({ id }) => !handled.get({ id }));
  if (!rows[0]) return;
  const response = await fetch(api, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(rows.map(({ text }) => text)),
    signal: context.signal,
  });
  const body = await response.text();
  const isRefusal = response.status === 429 || response.headers.has('retry-after');

  if (response.ok) {
    const embeddings: number[][] = JSON.parse(body);
    if (embeddings.length !== rows.length) throw new Error('expected one embedding for each row');
    for (const [i, { id, text }] of rows.entries()) {
      insert.run(id, text, JSON.stringify(embeddings[i]));
    }
  } else if (isRefusal && context.attempt < 20) {
    // This makes all batches wait. It uses up no retry, so the attempts are limited above.
    throw new RetryAfterError(waitAfter(response));
  } else if (![413, 422].includes(response.status)) {
    // Only 413 and 422 blame the data. Any other failure must leave the rows unhandled.
    throw new Error(`HTTP ${response.status}`);
  } else if (rows.length > 1) {
    for (const row of rows) await save([row], context);
  } else {
    setAside.run(rows[0].id, rows[0].text, body);
    console.error(`Set aside ${rows[0].id}: ${body}`);
  }
}

const saving = saveWith(save, {
  concurrency: 4,
  // Stay below the real quota: tokens are estimated, and rows sent one by one are not counted.
  rate: {
    limit: 20_000,
    interval: 1_000,
    weight: (rows) => rows.reduce((sum, row) => sum + tokensIn(row), 0),
  },
  timeout: 30_000,
  retry: { count: 5, delay: (_error, retryCount) => 100 * 2 ** retryCount },
  deadLetters: ({ error }) => console.error(`A batch is left for the next run: ${error.message}`),
});

// The journal compares tasks, so the paths must be spelled the same in every run.
const folder = await realpath(input);
const files$ = workerPool({
  scheduler: (await readdir(folder)).sort().map((name) => join(folder, name)),
  worker,
  // Few parsed files wait, so little remains to be saved after Ctrl-C.
  queueCapacity: 2,
  journal: fileJournal(`${output}.journal`, {
    id: (path: string) => basename(path),
    replay: 'none',
  }),
  onInterrupted: () => console.error('Interrupted. Run again to resume.'),
});
drainOnSignals(files$, { timeout: 10_000 });
showProgress(files$, {
  unit: 'file',
  details: () => `batches: ${saving.status.done} saved, ${saving.status.failed} left`,
});

files$
  .pipe(
    concatAll(),
    batch({ count: 20, maxWeight: 2_000, weight: tokensIn }),
    saving,
    finalize(() => {
      const count = Number(db.prepare('SELECT count(*) AS count FROM rejected').get()?.count);
      db.close();
      if (count > 0) console.error(`Rows in the table "rejected": ${count}`);
      if (count > 0 || saving.status.failed > 0) process.exitCode ??= 1;
    }),
  )
  .subscribe();
