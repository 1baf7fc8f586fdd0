// Runs an incremental job, and prints the measurements: `incremental.child.mjs <load> <journal> <scale>`.
// The variable BENCH_RUN describes the run as JSON.
import { statSync } from 'node:fs';
import { createPool, pullFrom, saveWith, solveWith } from '../../dist/node/index.js';
import { fileJournal } from '../../dist/node/journal.js';
import { report, startClocks } from '../support/measurement.mjs';
import { closeAfterRollCall, SIZE } from './close.mjs';

const [, path] = process.argv.slice(2);
const { count, taskMs, isRerun } = JSON.parse(process.env.BENCH_RUN);
const CHANGES_EVERY = 100;

function* scheduler() {
  for (let id = 0; id < count; id++) yield { id, version: isRerun && id % CHANGES_EVERY === 0 ? 2 : 1 };
}

const readClocks = startClocks();
const pool = createPool(new URL('./busy.worker.mjs', import.meta.url), { size: SIZE, workerData: taskMs });
let results = 0;
function save() {
  results++;
}
await pullFrom(scheduler)
  .pipe(
    solveWith(pool, { journal: fileJournal(path, { id: ({ id }) => id, incremental: true, replay: 'none' }) }),
    saveWith(save),
  )
  .forEach(() => {});
const clocks = await closeAfterRollCall(pool, readClocks());
const expected = isRerun ? Math.ceil(count / CHANGES_EVERY) : count;
if (results !== expected) throw new Error(`${results} results were saved instead of ${expected}`);
report({ ...clocks, fileMb: statSync(path).size / 1e6 });
