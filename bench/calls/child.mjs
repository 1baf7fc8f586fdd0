// Runs one load with one pool and prints the measurements: `child.mjs <load> <pool> <scale>`.
import { setTimeout as sleep } from 'node:timers/promises';
import { NEVER } from 'rxjs';
import { report, startClocks } from '../support/measurement.mjs';
import { LOADS } from './loads.mjs';

const SIZE = 2;
/** Lets background compilation from startup finish, so that it does not count as CPU time. */
const SETTLE_MS = 200;

const [loadName, poolName, scale] = process.argv.slice(2);
const { callers, callsPerCaller, pauseMs, contestants } = LOADS.find(({ name }) => name === loadName);
const { idleStreams = 0 } = contestants.find(({ pool }) => pool === poolName);

async function startPool() {
  if (poolName === 'rearguard' || idleStreams > 0) {
    const { createPool, solveWith } = await import(`${process.env.BENCH_BUILD ?? '../..'}/dist/node/index.js`);
    const pool = createPool(new URL('./rearguard.worker.mjs', import.meta.url), { size: SIZE });
    for (let i = 0; i < idleStreams; i++) NEVER.pipe(solveWith(pool)).subscribe();
    await pool.waitUntilReady();
    return pool;
  }
  if (poolName === 'threads.js') return spawnThreads();
  const { default: Pool } = await import(poolName);
  return new Pool({ filename: new URL('./increment.mjs', import.meta.url).href, minThreads: SIZE, maxThreads: SIZE });
}

/** Bare calls of threads.js in turns, without a queue or fault handling. */
async function spawnThreads() {
  const { spawn, Worker } = await import('threads');
  // threads.js adds a listener for each pending call.
  const start = () => spawn(new Worker('./threads.worker.mjs').setMaxListeners(0));
  const threads = await Promise.all(Array.from({ length: SIZE }, start));
  let calls = 0;
  return { run: (task) => threads[calls++ % SIZE](task) };
}

async function caller(pool) {
  for (let id = 0; id < callsPerCaller * Number(scale); id++) {
    const result = await pool.run({ id });
    if (result.id !== id + 1) throw new Error(`Expected ${id + 1}, got ${result.id}`);
    if (pauseMs) await sleep(pauseMs);
  }
}

const pool = await startPool();
await Promise.all(Array.from({ length: SIZE }, () => pool.run({ id: 0 })));
await sleep(SETTLE_MS);

const readClocks = startClocks();
await Promise.all(Array.from({ length: callers }, () => caller(pool)));
report(readClocks());
