// Parse, filter, compress and write, in a separate process:
//   job.mjs <pool> <files | number of tasks> <seconds> <MiB> [capacity]
// It reports its figures four times a second, and stops at either limit.
import { opendirSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { devNull } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { bufferCount, filter, from, identity, mergeAll, mergeMap, noop, ReplaySubject, takeUntil } from 'rxjs';
import { callsOn, rollCall } from '../support/roll-call.mjs';

const [pool, load, seconds, mebibytes, capacity] = process.argv.slice(2);
const SIZE = 2;
const GROUP = 50;
/** The paused piscina and the batched Rearguard get lines in batches, and files one by one. */
const BATCH = load === 'files' ? 1 : 100;
/** The `queueCapacity` of both pools of the batched Rearguard, which counts batches and groups. */
const BATCHED_CAPACITY = 24;
/** The writer has four writes in progress, and each takes 1 ms, and 1 ms more for each 2 kB. */
const WRITES = 4;
const BYTES_PER_MS = 2000;

function* filesIn(folder) {
  const entries = opendirSync(folder);
  for (let entry = entries.readSync(); entry; entry = entries.readSync()) {
    if (entry.isDirectory()) yield* filesIn(join(folder, entry.name));
    else if (entry.isFile() && /\.(mjs|js|ts)$/.test(entry.name)) yield join(folder, entry.name);
  }
  entries.closeSync();
}

function* lines(count) {
  for (let id = 0; id < count; id++) yield `{"path":"module-${id}.js","exports":${id % 4}}`;
}

const { tasks, parser } =
  load === 'files'
    ? { tasks: filesIn(fileURLToPath(new URL('../../node_modules', import.meta.url))), parser: 'parseFile' }
    : { tasks: lines(Number(load)), parser: 'parseLine' };

const figures = { pulled: 0, dropped: 0, written: 0, ahead: 0 };
function* counted() {
  for (const task of tasks) {
    figures.pulled++;
    figures.ahead = Math.max(figures.ahead, figures.pulled - figures.dropped - figures.written);
    // A source that never waits lets no timer fire.
    if (figures.pulled % 65_536 === 0) check();
    yield task;
  }
}

const file = await open(devNull, 'w');
async function write({ archive, count }) {
  await file.write(archive);
  await sleep(1 + Math.floor(archive.length / BYTES_PER_MS));
  figures.written += count;
}

function keepOrDrop(module) {
  if (module.exports === 0) figures.dropped++;
  return module.exports > 0;
}

const between = (modules$) => modules$.pipe(filter(keepOrDrop), bufferCount(GROUP));

function* batchesUntilEnd() {
  const batch = [];
  for (const task of counted()) {
    if (finalFigures) return;
    batch.push(task);
    if (batch.length === BATCH) yield batch.splice(0);
  }
  if (batch.length > 0) yield batch;
}

/** Does the same as `between`, for an async iterable of batches. */
async function* groupsOf(batches) {
  const kept = [];
  for await (const modules of batches) {
    kept.push(...modules.filter(keepOrDrop));
    while (kept.length >= GROUP) yield kept.splice(0, GROUP);
  }
  if (kept.length > 0) yield kept;
}

const pools = [];
const ended$ = new ReplaySubject(1);

async function startPiscinas(...solverNames) {
  const { Piscina } = await import('piscina');
  const filename = new URL('./piscina.worker.mjs', import.meta.url).href;
  for (const name of solverNames) pools.push(new Piscina({ filename, name, minThreads: SIZE, maxThreads: SIZE }));
}

/** `flatten` turns the results of `solver` into single records. `capacities` has the `queueCapacity` of each pool. */
async function runRearguard({ source, solver, flatten = identity, capacities }) {
  const { createPool, mapAsync, namedSolver, pullFrom, solveWith } = await import('../../dist/node/index.js');
  const worker = new URL('./rearguard.worker.mjs', import.meta.url);
  for (const [at, name] of [solver, 'compress'].entries()) {
    pools.push(createPool(namedSolver(worker, name), { size: SIZE, queueCapacity: capacities[at] }));
  }
  await pullFrom(source)
    .pipe(
      solveWith(pools[0]),
      flatten,
      between,
      solveWith(pools[1]),
      mapAsync(write, { concurrency: WRITES }),
      takeUntil(ended$),
    )
    .forEach(noop);
}

const PIPES = {
  rearguard: () =>
    runRearguard({ source: counted(), solver: parser, capacities: [undefined, Number(capacity) || undefined] }),
  batched: () =>
    runRearguard({
      source: batchesUntilEnd(),
      solver: `${parser}s`,
      flatten: mergeAll(),
      capacities: [BATCHED_CAPACITY, BATCHED_CAPACITY],
    }),
  async piscina() {
    await startPiscinas(parser, 'compress');
    const solveWith = (threads) => mergeMap((task) => threads.run(task), 16 * SIZE);
    await from(counted())
      .pipe(solveWith(pools[0]), between, solveWith(pools[1]), mergeMap(write, WRITES), takeUntil(ended$))
      .forEach(noop);
  },
  async paused() {
    await startPiscinas(`${parser}s`, 'compress');
    // `Readable.map` stops reading its source while its results are not consumed.
    const solve = (threads, source) =>
      Readable.from(source).map((task) => threads.run(task), { concurrency: 4 * SIZE });
    const parsed = solve(pools[0], batchesUntilEnd());
    await solve(pools[1], groupsOf(parsed)).forEach(write, { concurrency: WRITES });
  },
};

const now = () => ({ ...figures, seconds: process.uptime(), peak: process.resourceUsage().maxRSS / 1024 });

let finalFigures;
function end(stoppedAt) {
  finalFigures ??= { ...now(), stoppedAt };
  ended$.next();
}

function check() {
  const { peak, seconds: passed } = now();
  if (peak > Number(mebibytes)) end(`${mebibytes} MiB`);
  if (passed > Number(seconds)) end(`${seconds} s`);
}

setInterval(() => {
  check();
  console.log(JSON.stringify(now()));
}, 250);
await PIPES[pool]();
end();
for (const each of pools) await rollCall(SIZE, callsOn(each));
// The parent reads it from a pipe, to which Node writes synchronously.
console.log(JSON.stringify(finalFigures));
process.exit();
