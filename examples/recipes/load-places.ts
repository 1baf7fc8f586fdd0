// Replaces the rows of the table `places` with the output of `rearguard run`, in one transaction.
import { open } from 'node:fs/promises';
import { DatabaseSync } from 'node:sqlite';

await using file = await open('places.ndjson');
using db = new DatabaseSync('shop.db', { timeout: 5_000 });
db.exec('PRAGMA journal_mode = WAL');
db.exec('CREATE TABLE IF NOT EXISTS places (id PRIMARY KEY, latitude, longitude)');
const insert = db.prepare('INSERT INTO places VALUES (:id, :latitude, :longitude)');

db.exec('BEGIN; DELETE FROM places');
for await (const line of file.readLines()) insert.run(JSON.parse(line));
db.exec('COMMIT');
