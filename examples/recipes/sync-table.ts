import { readFile } from 'node:fs/promises';
import { DatabaseSync } from 'node:sqlite';
import { type WorkerOf, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import type solver from './geocode.worker.ts';
import type { Customer } from './geocode.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./geocode.worker.ts', import.meta.url);
const workerData = process.env.GEOCODER_URL;
if (!workerData) throw new Error('set GEOCODER_URL to the address of your geocoder');

// The decoder drops a byte order mark, and throws if the file is not UTF-8.
const text = new TextDecoder('utf-8', { fatal: true }).decode(await readFile('customers.ndjson'));
const lines = text.split('\n').filter((line) => line.trim() !== '');
const customers: Customer[] = lines.map((line) => JSON.parse(line));

const journal = fileJournal('shop.journal', {
  id: ({ id }: Customer) => id,
  replay: 'results',
  incremental: true,
  allowShrink: process.argv.includes('--allow-shrink'),
});

using db = new DatabaseSync('shop.db', { timeout: 5_000 });
db.exec('PRAGMA journal_mode = WAL'); // readers see the old rows until the commit
db.exec('CREATE TABLE IF NOT EXISTS places (id PRIMARY KEY, latitude, longitude)');
const insert = db.prepare('INSERT INTO places VALUES (:id, :latitude, :longitude)');

db.exec('BEGIN; DELETE FROM places');
const places$ = workerPool({ scheduler: customers, worker, workerData, journal });
for await (const place of places$) insert.run(place);
// Only a job that has succeeded gets here.
db.exec('COMMIT');
