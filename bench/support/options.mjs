import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';

const OPTIONS = {
  loads: { type: 'string' },
  only: { type: 'string' },
  before: { type: 'string' },
  rounds: { type: 'string', default: '3' },
  scale: { type: 'string', default: '1' },
  save: { type: 'string' },
};

/** Parses the command line of a comparison, and selects the loads and contestants. Exits on invalid input. */
export function parseOptions(args, allLoads) {
  const values = parse(args, OPTIONS);
  const rounds = Number(values.rounds);
  const scale = Number(values.scale);
  if (!Number.isSafeInteger(rounds) || rounds < 1) fail(`--rounds must be a positive integer: got ${values.rounds}`);
  if (!(scale > 0 && scale <= 100)) fail(`--scale must be greater than 0 and at most 100: got ${values.scale}`);

  const selected = allLoads.filter(nameFilter('loads', values.loads, allLoads));
  const isSelected = nameFilter(
    'only',
    values.only,
    selected.flatMap((load) => load.contestants),
  );
  const baseline = values.before === undefined ? [] : [otherBuild(values.before)];
  const loads = selected.map((load) => ({
    ...load,
    contestants: [...load.contestants.filter(isSelected), ...baseline],
  }));
  requireDependencies();
  return { loads, rounds, scale, save: values.save };
}

export function requireDependencies() {
  if (!existsSync(new URL('../node_modules', import.meta.url))) fail('Run `npm ci --prefix bench` first.');
}

export function parse(args, options) {
  try {
    return parseArgs({ args, options }).values;
  } catch (error) {
    return fail(error.message);
  }
}

export function nameFilter(option, list, candidates) {
  const known = [...new Set(candidates.map(({ name }) => name))];
  const wanted = list?.split(',') ?? known;
  const unknown = wanted.find((name) => !known.includes(name));
  if (unknown !== undefined) fail(`--${option} accepts ${known.join(', ')}: got ${unknown}`);
  return ({ name }) => wanted.includes(name);
}

function otherBuild(folder) {
  if (!existsSync(resolve(folder, 'dist/types'))) fail(`--before must be a built checkout of rearguard: got ${folder}`);
  const env = { BENCH_BUILD: pathToFileURL(resolve(folder)).href };
  return { name: 'before', label: 'other build', pool: 'rearguard', env };
}

export function fail(message) {
  console.error(message);
  process.exit(2);
}
