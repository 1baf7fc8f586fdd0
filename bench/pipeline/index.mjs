// The memory use of a pipeline with two pools. Each measurement runs in a new process. bench/RESULTS.md has the method.
//   npm run bench -- pipeline [--tasks 1000000] [--seconds 20] [--capacity N] [--save FILE]
// `--seconds` limits piscina in `mergeMap`, and `--capacity` is that of the unbatched second pool.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { machine, saveReport } from '../support/compare.mjs';
import { parse, requireDependencies } from '../support/options.mjs';
import { createTable } from '../support/print.mjs';
import { note } from '../support/progress.mjs';

const JOB = fileURLToPath(new URL('./job.mjs', import.meta.url));
const FEW_TASKS = 100_000;
/** A job is stopped above this memory. */
const MAX_MIB = 1024;

const OPTIONS = {
  tasks: { type: 'string', default: '1000000' },
  seconds: { type: 'string', default: '20' },
  capacity: { type: 'string', default: '' },
  save: { type: 'string' },
};

const POOLS = {
  rearguard: 'rearguard',
  batched: 'rearguard, batched',
  piscina: 'piscina in mergeMap',
  paused: 'piscina, paused',
};

const whole = (number) => Math.round(number).toLocaleString('en');

export async function pipeline(args) {
  const { tasks, save, ...limits } = parse(args, OPTIONS);
  requireDependencies();
  const runs = [];
  for (const load of ['files', FEW_TASKS, Number(tasks)])
    for (const pool of Object.keys(POOLS)) runs.push(await measure(pool, load, limits));
  note('');

  const table = createTable(['parse, filter, compress, write', 'pool', 'largest backlog', 'seconds', 'peak MiB', '']);
  for (const { title, pool, ahead, seconds, peak, stoppedAt } of runs)
    table.push([title, pool, whole(ahead), seconds.toFixed(1), whole(peak), stoppedAt && `stopped at ${stoppedAt}`]);
  console.log(String(table));
  if (save) saveReport(save, { ...machine(), runs });
}

async function measure(pool, load, { seconds: maxSeconds, capacity }) {
  const title = load === 'files' ? 'Source files in node_modules' : `${whole(load)} lines`;
  const limits = [pool === 'piscina' ? maxSeconds : Infinity, MAX_MIB, capacity];
  const job = await runJob([pool, load, ...limits], ({ written, dropped, peak }) =>
    note(`${POOLS[pool]}, ${title}: ${whole(written + dropped)} finished, ${whole(peak)} MiB`),
  );
  const { pulled, written, dropped, ahead, seconds, peak, stoppedAt } = job;
  if (!stoppedAt && written + dropped !== (load === 'files' ? pulled : load)) throw new Error(`${pool} lost tasks`);
  return { title, pool: POOLS[pool], ahead, peak, seconds, stoppedAt };
}

/** Runs the job, which prints its figures as lines of JSON, and returns the last ones. */
async function runJob(args, show) {
  const program = spawn(process.execPath, [JOB, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  const closed = once(program, 'close');
  let figures;
  for await (const line of createInterface(program.stdout)) {
    figures = JSON.parse(line);
    show(figures);
  }
  const [code, signal] = await closed;
  if (code !== 0) throw new Error(`job.mjs ${args.join(' ')} ended with ${signal ?? `code ${code}`}`);
  return figures;
}
