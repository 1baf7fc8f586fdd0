// Runs one load with one pool and prints the measurements: `child.mjs <load> <pool> <scale>`.
// RxJS counts towards the memory of both pools, as it does in an application that would choose Rearguard.
import 'rxjs';
import { open as openFile } from 'node:fs/promises';
import { devNull } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { report, settle, startClocks } from '../support/measurement.mjs';
import { callsOn, rollCall } from '../support/roll-call.mjs';
import { LOADS } from './loads.mjs';

const SIZE = 2;

const [loadName, poolName, scale] = process.argv.slice(2);
const load = LOADS.find(({ name }) => name === loadName);
const { count, valuesPerTask, rowsPerValue = 1, rowsPerWrite, resultsPerWrite, writeMs } = load;
const { open, solve, saveRows } = await import(`./${poolName}.mjs`);
const valueAt = load.input();
const output = await openFile(devNull, 'w');

/** The rows or buffers that were saved, and their bytes. */
let saved = 0;
let bytes = 0;
/** The most rows or buffers that were read and not yet saved. */
let backlog = 0;

function* values() {
  for (let at = 0; at < count * Number(scale); at++) {
    backlog = Math.max(backlog, (at + 1) * rowsPerValue - saved);
    yield valueAt(at);
  }
}

/** Writes rows as JSON, and then waits as for a database. */
async function write(rows) {
  const { bytesWritten } = await output.write(JSON.stringify(rows));
  await sleep(writeMs);
  saved += rows.length;
  bytes += bytesWritten;
}

async function saveBuffers(buffers) {
  for await (const buffer of buffers) {
    saved++;
    bytes += buffer.length;
    if (saved % resultsPerWrite === 0) await sleep(writeMs);
  }
}

const pool = open(new URL('./solver.mjs', import.meta.url), SIZE);
await rollCall(SIZE, callsOn(pool));
await settle();

const readClocks = startClocks();
const results = solve(pool, values(), valuesPerTask);
await (rowsPerWrite ? saveRows(results, rowsPerWrite, write) : saveBuffers(results));
report({ ...readClocks(), backlog, results: saved, sum: bytes });
