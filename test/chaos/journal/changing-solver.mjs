import { openSync, writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { exposeSolver } from '../../../dist/node/worker.js';
import { runTime } from './job.mjs';

const begun = openSync(JSON.parse(process.env.CRASH_JOB).begun, 'a');

/** Each task first logs its result, like a worker that writes its own output. */
export const exposeEdition = (edition) =>
  exposeSolver(async ({ id, version }) => {
    const result = `${id}:${version}:${edition}`;
    writeSync(begun, `${result}\n`);
    if (id === process.env.CRASH_STUCK) await sleep(60_000);
    const until = performance.now() + runTime(id);
    while (performance.now() < until);
    return result;
  });
