// Runs one load and prints the measurements: `child.mjs <load> rearguard <scale>`.
import { setTimeout as sleep } from 'node:timers/promises';
import { importBuilt } from '../support/build.mjs';
import { report, settle, startClocks } from '../support/measurement.mjs';
import { callsOn, rollCall } from '../support/roll-call.mjs';
import { LOADS } from './loads.mjs';

const WRITE_MS = 4;

const [loadName, , scale] = process.argv.slice(2);
const { size, count, task, resultsPerWrite } = LOADS.find(({ name }) => name === loadName);
const { createPool, pullFrom, solveWith } = await importBuilt('index');

let results = 0;
/** The most tasks that were read and not yet consumed. */
let backlog = 0;

function* tasks() {
  for (let at = 0; at < count * Number(scale); at++) {
    backlog = Math.max(backlog, at + 1 - results);
    yield task(at);
  }
}

function countResult() {
  results++;
}

async function write(results$) {
  for await (const _ of results$) {
    countResult();
    if (results % resultsPerWrite === 0) await sleep(WRITE_MS);
  }
}

const pool = createPool(new URL('./block.worker.mjs', import.meta.url), { size, startTimeout: 120_000 });
await pool.waitUntilReady();
await rollCall(size, callsOn(pool));
await settle();

const readClocks = startClocks();
const results$ = pullFrom(tasks()).pipe(solveWith(pool, { ordered: true }));
if (resultsPerWrite) await write(results$);
else await results$.forEach(countResult);
const { ms, cpuMs } = readClocks();
report({ ms, taskCpuUs: (1_000 * cpuMs) / results, backlog, results });
