// Measures the memory use and throughput of pipelines. Each measurement runs in a new process.
//   npm run bench -- pipeline [--only memory,speed] [--tasks 10000000] [--seconds 20] [--capacity N] [--rounds 5] [--before FOLDER] [--save FILE]
// In `speed`, a million trivial tasks pass through one pool or two, after a warm-up. `--seconds` limits piscina in
// `mergeMap`, and `--capacity` is that of the unbatched second pool. The exit code is 1 if a printed target is missed.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import Table from 'cli-table3';
import { note } from '../support/progress.mjs';
import { median, relativeScore, summary } from '../support/statistics.mjs';

const FEW_TASKS = 100_000;
const TINY_TASKS = 1_000_000;
/** A job is stopped above this memory. */
const MAX_MIB = 1024;

const POOLS = {
  rearguard: 'rearguard',
  batched: 'rearguard, batched',
  piscina: 'piscina in mergeMap',
  paused: 'piscina, paused',
};
const PIPES = {
  two: 'pullFrom(tasks), solveWith, map, solveWith',
  one: 'pullFrom(tasks), solveWith, map',
  pushed: 'from(tasks), solveWith, map',
};

export async function pipeline(args) {
  const { values } = parseArgs({
    args,
    options: {
      only: { type: 'string', default: 'memory,speed' },
      tasks: { type: 'string', default: '10000000' },
      rounds: { type: 'string', default: '5' },
      seconds: { type: 'string', default: '20' },
      capacity: { type: 'string', default: '' },
      save: { type: 'string' },
      before: { type: 'string' },
    },
  });
  const parts = {
    memory: () => memory(Number(values.tasks), values.seconds, values.capacity, values.save),
    speed: () => speed(Number(values.rounds), values.before),
  };
  const names = values.only.split(',');
  if (!names.every((name) => Object.hasOwn(parts, name))) throw new Error(`--only: memory,speed: got ${values.only}`);
  for (const name of names) await parts[name]();
}

async function memory(many, maxSeconds, capacity, save) {
  const runs = [];
  const table = tableOf(
    'parse, filter, compress, write',
    'pool',
    'finished',
    'largest backlog',
    'seconds',
    'peak MiB',
    '',
  );
  const run = async (pool, load) => {
    const title = load === 'files' ? 'Source files in node_modules' : `${whole(load)} lines`;
    const limits = [pool === 'piscina' ? maxSeconds : Infinity, MAX_MIB, capacity];
    const job = await figuresOf('job.mjs', [pool, load, ...limits], {}, ({ written, dropped, peak }) =>
      note(`${POOLS[pool]}, ${title}: ${whole(written + dropped)} finished, ${whole(peak)} MiB`),
    );
    const { pulled, written, dropped, ahead, seconds, peak, stoppedAt } = job;
    if (!stoppedAt && written + dropped !== (load === 'files' ? pulled : load)) throw new Error(`${pool} lost tasks`);
    const remark = stoppedAt ? `stopped at ${stoppedAt}` : '';
    table.push([title, POOLS[pool], whole(written + dropped), whole(ahead), seconds.toFixed(1), whole(peak), remark]);
    runs.push({ title, pool: POOLS[pool], ahead, peak, seconds, stoppedAt });
    return job;
  };
  const jobs = [];
  for (const load of ['files', FEW_TASKS, many]) {
    jobs.push(await run('rearguard', load));
    await run('batched', load);
    await run('piscina', load);
    await run('paused', load);
  }
  note('');
  console.log(String(table));
  const report = { node: process.version, cores: availableParallelism(), runs };
  if (save) writeFileSync(save, `${JSON.stringify(report, null, 1)}\n`);
  const [, few, all] = jobs;
  const ratio = all.peak / few.peak;
  verdict(
    `peak memory at ${whole(many)} tasks: ${ratio.toFixed(2)} × that at ${whole(FEW_TASKS)}, at most 1.2`,
    ratio <= 1.2 && !all.stoppedAt,
  );
}

async function speed(rounds, before) {
  const row = (pipe, title = PIPES[pipe], env = {}) => ({ pipe, title, env, results: [] });
  const old = (pipe) => row(pipe, `${PIPES[pipe]}: before`, { BENCH_BUILD: pathToFileURL(resolve(before)).href });
  const [one, two, pushed] = [row('one'), row('two'), row('pushed')];
  const [oneBefore, pushedBefore] = before ? [old('one'), old('pushed')] : [];
  const rows = [two, one, oneBefore, pushed, pushedBefore].filter(Boolean);
  for (let round = 1; round <= rounds; round++) {
    // No pipe is always the first of its pair.
    for (const { pipe, title, env, results } of round % 2 ? rows : rows.toReversed()) {
      note(`round ${round} of ${rounds}: ${title}`);
      results.push(await figuresOf('tiny.mjs', [pipe, TINY_TASKS], env));
    }
  }
  note('');
  const table = tableOf(`${whole(TINY_TASKS)} tiny tasks, 2 workers per pool`, 'tasks/s', 'min–max', 'CPU µs per task');
  for (const each of rows) {
    const { median: rate, min, max } = summary(each, 'rate');
    const used = median(each.results.map(({ cpuUs }) => cpuUs));
    table.push([each.title, whole(rate), `${whole(min)}–${whole(max)}`, used.toFixed(2)]);
  }
  console.log(String(table));
  compare(two, one, 'two pools', 'one', 0.4);
  if (!before) return console.log('not compared with another build: name its folder with --before');
  // Allow 3 % for noise.
  compare(one, oneBefore, one.title, 'the other build', 0.97);
  compare(pushed, pushedBefore, pushed.title, 'the other build', 0.97);
}

function compare(row, other, name, otherName, min) {
  const ratio = relativeScore(row, other, 'rate', true);
  const cpuRatio = relativeScore(row, other, 'cpuUs', false);
  verdict(
    `${name}: ${ratio.toFixed(2)} × the throughput of ${otherName} (${cpuRatio.toFixed(2)} × by CPU time), at least ${min}`,
    ratio >= min,
  );
}

function verdict(text, holds) {
  console.log(`${text}: ${holds ? 'yes' : 'NO'}`);
  if (!holds) process.exitCode = 1;
}

/** Runs a program that prints its figures as lines of JSON, and returns the last ones. */
async function figuresOf(file, args, env, show) {
  const program = spawn(process.execPath, [fileURLToPath(new URL(file, import.meta.url)), ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
    env: { ...process.env, ...env },
  });
  const closed = once(program, 'close');
  let figures;
  for await (const line of createInterface(program.stdout)) {
    figures = JSON.parse(line);
    show?.(figures);
  }
  const [code, signal] = await closed;
  if (code !== 0) throw new Error(`${file} ${args.join(' ')} ended with ${signal ?? `code ${code}`}`);
  return figures;
}

const tableOf = (...head) =>
  new Table({
    head,
    colAligns: head.map((_, at) => (at === 0 ? 'left' : 'right')),
    style: { head: [], border: [], compact: true },
  });

const whole = (number) => Math.round(number).toLocaleString('en');
