import { openSync, writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { exposeSolver } from '../../../dist/node/worker.js';
import { childrenOf, resultNames, resultOf, runTime } from './job.mjs';

const job = JSON.parse(process.env.CRASH_JOB);
const begun = openSync(job.begun, 'a');

async function* rowsOf(task) {
  for (const name of resultNames(task, job)) {
    yield resultOf(name, job);
    if (name === process.env.CRASH_STUCK) await sleep(60_000);
  }
}

/** Logs the start of each task to a file, so that the record survives a kill. */
export default exposeSolver(async (name, { enqueue }) => {
  writeSync(begun, `${name}\n`);
  if (name === process.env.CRASH_STUCK) await sleep(60_000);
  const until = performance.now() + runTime(name);
  while (performance.now() < until);
  for (const child of childrenOf(name)) enqueue(child);
  return job.yields ? rowsOf(name) : resultOf(name, job);
});
