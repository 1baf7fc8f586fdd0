// Shows where the processor time of a job goes: by thread, by package and by function.
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { tableOf } from './print.mjs';
import { calibrate, runOnce } from './rounds.mjs';

const TOP = { package: 8, function: 15 };

/** Runs the job twice, because the profiler has threads of its own and slows the others. */
export async function printProfile(job, contestant, { scale }) {
  const asked = { scale, turnsPerUs: await calibrate(job) };
  console.log(`${job.name}: ${job.title}: ${contestant.label}`);
  printThreads(await runOnce(job, contestant, asked));
  const folder = mkdtempSync(join(tmpdir(), 'bench-jobs-'));
  try {
    const { ms } = await runOnce(job, contestant, { ...asked, flags: ['--cpu-prof', `--cpu-prof-dir=${folder}`] });
    // A name is CPU.<date>.<time>.<process>.<thread>.<number>.cpuprofile, and the main thread is 0.
    const samplesOf = (isMain) =>
      readdirSync(folder)
        .filter((name) => (name.split('.')[4] === '0') === isMain)
        .flatMap((name) =>
          busySamples(JSON.parse(readFileSync(join(folder, name), 'utf8')), job.input ? ms : Infinity),
        );
    for (const by of Object.keys(TOP)) printTop('main thread', by, samplesOf(true));
    for (const by of Object.keys(TOP)) printTop('workers', by, samplesOf(false));
  } finally {
    rmSync(folder, { recursive: true });
  }
  console.log();
}

function printThreads({ ms, cpuMs, mainMs, helpersMs }) {
  const others =
    helpersMs === undefined
      ? { 'all other threads': cpuMs - mainMs }
      : { workers: cpuMs - mainMs - helpersMs, 'helpers: compiler, garbage collector, file system': helpersMs };
  const threads = mainMs === undefined ? { 'all threads': cpuMs } : { 'main thread': mainMs, ...others };
  console.log(
    tableOf([`processor time during ${ms.toFixed(0)} ms`, 'ms', 'share'], rowsOf(Object.entries(threads), cpuMs)),
  );
}

const rowsOf = (entries, totalMs) =>
  entries.map(([name, ms]) => [name, ms.toFixed(0), `${((100 * ms) / totalMs).toFixed(1)} %`]);

/** Returns the samples of the last `lastMs` in which the thread was not idle. Before that, it prepared the input or warmed up. */
function busySamples({ nodes, samples, timeDeltas, startTime, endTime }, lastMs) {
  const places = new Map();
  const byId = new Map(nodes.map((node) => [node.id, node]));
  for (const pending = [[nodes[0]]]; pending.length > 0; ) {
    const [{ id, callFrame, children = [] }, caller] = pending.pop();
    const place = placeOf(callFrame, caller);
    places.set(id, place);
    for (const child of children) pending.push([byId.get(child), place.package]);
  }
  let at = startTime;
  return samples.flatMap((id, index) => {
    at += timeDeltas[index];
    const place = places.get(id);
    const counts = endTime - at <= lastMs * 1000 && place.function !== '(idle)';
    return counts ? [{ ...place, ms: timeDeltas[index] / 1000 }] : [];
  });
}

/** Native code has no file. It counts for the package that called it. V8 puts the names of its own work in brackets. */
function placeOf({ functionName, url, lineNumber }, caller) {
  const name = functionName || '(anonymous)';
  if (url !== '') return { package: packageOf(url), function: `${name} ${basename(url)}:${lineNumber + 1}` };
  return { package: functionName.startsWith('(') ? functionName : caller, function: name };
}

function packageOf(url) {
  if (url.startsWith('node:')) return 'Node';
  const installed = /.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(url)?.[1];
  return installed ?? (url.includes('/dist/node/') ? 'rearguard' : 'the job');
}

function printTop(threads, by, samples) {
  const sums = new Map();
  for (const sample of samples) sums.set(sample[by], (sums.get(sample[by]) ?? 0) + sample.ms);
  const total = samples.reduce((sum, { ms }) => sum + ms, 0);
  const top = [...sums].sort(([, one], [, other]) => other - one).slice(0, TOP[by]);
  console.log(tableOf([`${threads}, by ${by}`, 'ms', 'share'], rowsOf(top, total)));
}
