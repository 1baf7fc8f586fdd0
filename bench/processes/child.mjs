// Runs one load with one pool and prints the measurements: `child.mjs <load> <pool> <scale>`.
// Every pool starts with RxJS loaded, as it is in an application that would choose Rearguard.
import 'rxjs';
import { report, settle, startClocks } from '../support/measurement.mjs';
import { rollCall } from '../support/roll-call.mjs';
import { LOADS } from './loads.mjs';
import { POOLS } from './pools.mjs';

const SIZE = 2;

const [loadName, poolName, scaleArg] = process.argv.slice(2);
const scale = Number(scaleArg);

const received = { results: 0, sum: 0 };
function take(text) {
  received.results++;
  received.sum += text.length + (text.codePointAt(0) ?? 0);
}

async function measureStart() {
  await settle();
  const readClocks = startClocks();
  const pool = await POOLS[poolName](SIZE);
  await rollCall(SIZE, pool.run);
  await pool.close();
  return readClocks();
}

async function measureJob({ count, taskAt }) {
  const tasks = Array.from({ length: count * scale }, (_, at) => taskAt(Math.floor(at / scale)));
  const pool = await POOLS[poolName](SIZE);
  await pool.waitUntilReady?.();
  await rollCall(SIZE, pool.run);
  await pool.run(Array(SIZE).fill(taskAt(0)), () => {});
  await settle();
  const readClocks = startClocks();
  await pool.run(tasks, take);
  const measured = readClocks();
  await pool.close();
  return measured;
}

const { input } = LOADS.find(({ name }) => name === loadName);
const { ms, mainMs } = await (input ? measureJob(input()) : measureStart());
// The total CPU time and the memory of this process would leave out the workers.
report({ ms, mainMs, peakMb: undefined, ...received });
