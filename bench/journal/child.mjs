// Hashes one file in each task, and prints the measurements: `child.mjs <load> <journal>`.
// The variable BENCH_RUN describes the run as JSON.
import { join } from 'node:path';
import { createPool, pullFrom, saveWith, solveWith } from '../../dist/node/index.js';
import { fileJournal } from '../../dist/node/journal.js';
import { report, startClocks } from '../support/measurement.mjs';
import { closeAfterRollCall, SIZE } from './close.mjs';

const [, path] = process.argv.slice(2);
const { files, count, incremental } = JSON.parse(process.env.BENCH_RUN);

function* scheduler() {
  for (let id = 0; id < count; id++) yield { id, path: join(files, `${id}.txt`) };
}

const readClocks = startClocks();
const pool = createPool(new URL('./hash.worker.mjs', import.meta.url), { size: SIZE });
let results = 0;
function save() {
  results++;
}
await pullFrom(scheduler)
  .pipe(
    solveWith(pool, { journal: fileJournal(path, { id: ({ id }) => id, incremental, replay: 'none' }) }),
    saveWith(save),
  )
  .forEach(() => {});
const clocks = await closeAfterRollCall(pool, readClocks());
if (results !== count) throw new Error(`${results} results were saved instead of ${count}`);
report(clocks);
