// One run of a job that is killed: node crash-run.mjs <job as JSON>
import { openSync, writeSync } from 'node:fs';
import { workerPool } from '../../dist/node/index.js';
import { fileJournal } from '../../dist/node/journal.js';
import { tasksOf } from './crash-job.mjs';

const job = JSON.parse(process.argv[2]);
const { size, isolation, byId, ordered, journal, begun, taken, syncMs } = job;
const takenFile = openSync(taken, 'a');
const tasks = tasksOf(job);
let hasBegun = false;

workerPool({
  scheduler: byId ? tasks : (from) => tasks.slice(from),
  ...(byId && { id: (name) => name }),
  worker: new URL('./crash.worker.mjs', import.meta.url),
  size,
  isolation,
  ordered,
  setupData: begun,
  journal: fileJournal(journal, { syncMs, job: 'crashes' }),
}).subscribe({
  next(result) {
    writeSync(takenFile, `${result.slice(0, result.indexOf(':'))}\n`);
    if (!hasBegun) console.log('begun');
    hasBegun = true;
  },
  error(error) {
    console.error(error);
    process.exitCode = 1;
  },
});
