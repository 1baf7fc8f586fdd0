// Hashes files and prints the measurements: `child.mjs <load> <none|journal> <scale>`.
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, sep } from 'node:path';
import { createPool, pullFrom, saveWith, solveWith } from '../../dist/node/index.js';
import { report, startClocks } from '../support/measurement.mjs';
import { closeAfterRollCall, SIZE } from './close.mjs';
import { LOADS } from './loads.mjs';

const [loadName, contestant, scale] = process.argv.slice(2);
const { folder, passes } = LOADS.find(({ name }) => name === loadName);
const paths = readdirSync(folder, { recursive: true, withFileTypes: true })
  // Hidden directories hold the caches of tools, which may change between two measurements.
  .filter((entry) => entry.isFile() && !entry.parentPath.startsWith(`${folder}${sep}.`))
  .map((entry) => join(entry.parentPath, entry.name));
const scheduler = Array.from({ length: paths.length * passes * Number(scale) }, (_, index) => ({
  pass: Math.floor(index / paths.length),
  path: paths[index % paths.length],
}));
const directory = mkdtempSync(join(tmpdir(), 'bench-journal-'));

async function journalOptions() {
  const { fileJournal } = await import('../../dist/node/journal.js');
  return {
    journal: fileJournal(join(directory, 'job.journal'), { id: ({ pass, path }) => `${pass} ${path}`, replay: 'none' }),
  };
}

const readClocks = startClocks();
const options = contestant === 'journal' ? await journalOptions() : {};
const pool = createPool(new URL('./hash.worker.mjs', import.meta.url), { size: SIZE });
let results = 0;
let sum = 0;
function save(hash) {
  results++;
  sum += hash.charCodeAt(0);
}
// A journal needs a save. The job without one has the same pipe, so that the journal is the only difference.
await pullFrom(scheduler)
  .pipe(solveWith(pool, options), saveWith(save))
  .forEach(() => {});
const clocks = await closeAfterRollCall(pool, readClocks());
rmSync(directory, { recursive: true });
report({ ...clocks, results, sum });
