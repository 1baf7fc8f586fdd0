// Whole jobs on real files, and pools that were just opened. Each measurement is a new process.
//   npm run bench -- jobs [--loads ast,hash] [--only rearguard] [--before FOLDER] [--rounds 3] [--scale 0.1] [--profile] [--json] [--save FILE] [--list]
import { existsSync, writeFileSync } from 'node:fs';
import { choose, refuse } from '../speed/choose.mjs';
import { machine } from '../speed/machine.mjs';
import { printTargets } from '../speed/targets.mjs';
import { JOBS } from './jobs.mjs';
import { conditionsOf, printJob } from './print.mjs';
import { CAN_TELL_THREADS } from './processor-time.mjs';
import { printProfile } from './profile.mjs';
import { measureJob } from './rounds.mjs';
import { judge } from './targets.mjs';

const LIBRARIES = ['acorn', 'csv-parse', 'msgpackr', 'terser', 'vega-datasets'];

const OPTIONS = {
  rounds: { type: 'string', default: '3' },
  scale: { type: 'string', default: '1' },
  profile: { type: 'boolean' },
};

export async function jobs(args) {
  const missing = LIBRARIES.filter((name) => !existsSync(new URL(`../node_modules/${name}`, import.meta.url)));
  if (missing.length > 0) return refuse(`the jobs need ${missing.join(', ')}: run \`npm ci --prefix bench\``);
  const plan = choose(args, JOBS, OPTIONS);
  if (!plan) return;
  const { own, loads } = plan;
  const options = { rounds: plan.options.rounds, scale: Number(own.scale) };
  if (!(options.scale > 0 && options.scale <= 100))
    return refuse(`--scale must be a number above 0, and at most 100: got ${own.scale}`);
  if (own.ms !== undefined || own.quick)
    return refuse('jobs have a size, not a time: use --scale for --ms and --quick');
  if (own.profile && own.loads === undefined) return refuse('--profile needs a job, such as --loads ast');
  if (!CAN_TELL_THREADS)
    console.error('The processor time of the main thread is left out: it needs Linux, or Node 22.19 or later.');
  if (!own.profile) return compare(plan, options);
  for (const { load, contestants } of loads) for (const each of contestants) await printProfile(load, each, options);
}

async function compare({ loads, isJson, save }, options) {
  const { node, processors, model } = machine(options);
  const about = { node, processors, model, ...options };
  if (!isJson) console.log(`${conditionsOf(about)}\n`);
  const measured = [];
  for (const { load, contestants } of loads) {
    measured.push({ name: load.name, title: load.title, rows: await measureJob(load, contestants, options) });
    if (!isJson) printJob(measured.at(-1));
  }
  const targets = judge(measured);
  const json = JSON.stringify({ ...about, jobs: measured, targets }, null, 1);
  if (save) writeFileSync(save, `${json}\n`);
  if (isJson) console.log(json);
  else printTargets(targets);
  if (measured.some(({ rows }) => rows.some(({ error }) => error))) process.exitCode = 1;
}
