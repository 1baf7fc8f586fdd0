// Runs one load with one pool and prints the measurements: `child.mjs <load> <pool> <scale>`.
import { execFileSync, spawn as spawnProcess } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
// Every pool starts with RxJS loaded, as it is in an application that would choose Rearguard.
import { count, lastValueFrom } from 'rxjs';
import { report, settle, startClocks } from '../support/measurement.mjs';
import { callsOn, rollCall } from '../support/roll-call.mjs';
import { LOADS } from './loads.mjs';
import { PIPELINES } from './pipelines.mjs';

const SIZE = 2;

const [loadName, poolName, scale] = process.argv.slice(2);
const load = LOADS.find(({ name }) => name === loadName);
const { callers, callsPerCaller, warmUp = 0, pauseMs, values, task, transferList } = load;
const isRearguard = poolName === 'rearguard';

const loadRearguard = () => import(`${process.env.BENCH_BUILD ?? '../..'}/dist/node/index.js`);

async function startPool() {
  if (isRearguard) {
    const { createPool } = await loadRearguard();
    return createPool(new URL('./rearguard.worker.mjs', import.meta.url), { size: SIZE });
  }
  if (poolName === 'threads.js') return spawnThreads();
  const { default: Pool } = await import(poolName);
  const filename = new URL('./solver.mjs', import.meta.url).href;
  return new Pool({ filename, minThreads: SIZE, maxThreads: SIZE, ...(values && { concurrentTasksPerWorker: 8 }) });
}

const stopPool = (pool) => (pool.destroy ? pool.destroy() : pool.close());

/** Bare calls of threads.js in turns, without a queue or fault handling. */
async function spawnThreads() {
  const { spawn, Thread, Worker } = await import('threads');
  // threads.js adds a listener for each pending call.
  const start = () => spawn(new Worker('./threads.worker.mjs').setMaxListeners(0));
  const threads = await Promise.all(Array.from({ length: SIZE }, start));
  let calls = 0;
  return {
    run: (input) => threads[calls++ % SIZE](input),
    close: () => Promise.all(threads.map((thread) => Thread.terminate(thread))),
  };
}

async function caller(pool, calls) {
  for (let id = 0; id < calls * Number(scale); id++) {
    const input = task(id);
    const result = await pool.run(input, transferList && { transferList: transferList(input) });
    if (result.id !== id + 1) throw new Error(`Expected ${id + 1}, got ${result.id}`);
    if (pauseMs) await sleep(pauseMs);
  }
}

async function pipeline(pool) {
  const tasks = Array.from({ length: values * Number(scale) }, (_, id) => task(id));
  const { rearguard, peer } = PIPELINES[loadName];
  const results$ = isRearguard ? rearguard(tasks, pool, await loadRearguard()) : peer(tasks, pool);
  const results = await lastValueFrom(results$.pipe(count()));
  if (results !== tasks.length) throw new Error(`Expected ${tasks.length} results, got ${results}`);
}

async function measureStart() {
  await settle();
  const readClocks = startClocks();
  const pool = await startPool();
  await rollCall(SIZE, callsOn(pool));
  await stopPool(pool);
  return readClocks();
}

/** Starts processes that compute until this one exits. */
function startBusyProcesses(count) {
  for (let started = 0; started < count; started++) {
    const busy = spawnProcess(process.execPath, ['-e', `while (process.ppid === ${process.pid});`], {
      stdio: 'ignore',
    });
    busy.unref();
  }
}

async function startServer(pool) {
  const { serveCalls } = await import('./http.mjs');
  return serveCalls((id) => pool.run(task(id)), callers);
}

async function measureCalls() {
  if (load.core) execFileSync('taskset', ['--all-tasks', '--cpu-list', '--pid', load.core, String(process.pid)]);
  const pool = await startPool();
  await pool.waitUntilReady?.();
  await rollCall(SIZE, callsOn(pool));
  await settle();
  startBusyProcesses(load.busyProcesses ?? 0);
  const server = load.overHttp ? await startServer(pool) : undefined;
  const callAll = (calls) =>
    server?.request(calls * Number(scale)) ?? Promise.all(Array.from({ length: callers }, () => caller(pool, calls)));
  await callAll(warmUp);
  const readClocks = startClocks();
  await (values ? pipeline(pool) : callAll(callsPerCaller));
  const measured = readClocks();
  await server?.close();
  await stopPool(pool);
  return measured;
}

report(await (loadName === 'start' ? measureStart() : measureCalls()));
