// One run of an incremental job that will be killed. The environment variable CRASH_JOB describes the job as JSON.
import { openSync, readFileSync, writeSync } from 'node:fs';
import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { saveWith, workerPool } from '../../../dist/node/index.js';
import { fileJournal } from '../../../dist/node/journal.js';
import { numberOf } from './job.mjs';

const job = JSON.parse(process.env.CRASH_JOB);
const { size, isolation, ordered, syncInterval } = job;
const replays = job.consumer === 'replay';
const replay = replays ? 'results' : 'none';
// A job that replays its results writes its whole output in each run.
const taken = openSync(job.taken, replays ? 'w' : 'a');
const lines = readFileSync(job.tasks, 'utf8').trim().split('\n');

/** Saves slowly, so that kills leave unsaved results, whose tasks then change. */
async function save(result) {
  await (numberOf(result) % 4 === 0 ? sleep(1) : turn());
  writeSync(taken, `${result}\n`);
}

await workerPool({
  scheduler: lines.map((line) => JSON.parse(line)),
  worker: pathToFileURL(job.worker),
  size,
  isolation,
  ordered,
  journal: fileJournal(job.journal, { id: ({ id }) => id, incremental: true, allowShrink: true, replay, syncInterval }),
  deadLetters() {},
})
  .pipe(saveWith(save, { concurrency: replays ? 1 : job.saves }))
  .forEach(() => {});
