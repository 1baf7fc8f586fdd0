import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';

const FULL = { rounds: 5, boxMs: 300, warmMs: 500 };
const QUICK = { rounds: 3, boxMs: 150, warmMs: 300 };

/**
 * Parses the command line. Returns undefined if it is invalid or only asks for the list of names.
 *
 * @param {object[]} all the loads to choose from
 * @param {object} [more] options of this benchmark, for `parseArgs`; their values are in `own`
 */
export function choose(args, all, more) {
  const values = parsed(args, more);
  if (!values) return undefined;
  if (values.list) return list(all);
  const preset = values.quick ? QUICK : FULL;
  const rounds = Number(values.rounds ?? preset.rounds);
  const boxMs = Number(values.ms ?? preset.boxMs);
  const loadNames = named('loads', values.loads, all);
  const only = named('only', values.only, contestantsOf(all));
  if (!Number.isSafeInteger(rounds) || rounds < 1)
    refuse(`--rounds must be a whole number from 1: got ${values.rounds}`);
  else if (!(boxMs >= 10)) refuse(`--ms must be a number from 10: got ${values.ms}`);
  else if (values.before !== undefined && !existsSync(resolve(values.before, 'dist/node/index.js')))
    refuse(`--before must be a checkout of rearguard that has been built: got ${values.before}`);
  else if (loadNames && only) {
    const loads = all
      .filter((load) => loadNames.some((name) => isCalled(load, name)))
      .map((load) => ({
        load,
        contestants: withBefore(
          load.contestants.filter((each) => only.some((name) => isCalled(each, name))),
          values.before,
        ),
      }))
      .filter(({ contestants }) => contestants.length > 0);
    if (!isInstalled(loads))
      refuse('the other pools are not installed: npm ci --prefix bench (or --only rearguard,hand)');
    else
      return {
        loads,
        options: { rounds, boxMs, warmMs: preset.warmMs, isQuick: values.quick === true },
        isJson: values.json,
        save: values.save,
        own: values,
      };
  }
  return undefined;
}

/** Adds another checkout after rearguard, with the same settings. */
function withBefore(contestants, folder) {
  if (folder === undefined) return contestants;
  const other = {
    name: 'before',
    label: 'other build',
    sameAs: 'rearguard',
    build: pathToFileURL(resolve(folder)).href,
  };
  return contestants.flatMap((each) => (each.name === other.sameAs ? [each, { ...each, ...other }] : [each]));
}

const contestantsOf = (loads) => [
  ...new Map(loads.flatMap(({ contestants }) => contestants).map((each) => [each.name, each])).values(),
];

/** `hand` selects all contestants written by hand, and `piscina` selects piscina with every setting. */
const isCalled = ({ name }, wanted) => name === wanted || name.startsWith(`${wanted}-`);

function named(option, text, all) {
  if (text === undefined) return all.map(({ name }) => name);
  const wanted = text.split(',');
  const unknown = wanted.find((each) => !all.some((one) => isCalled(one, each)));
  if (unknown === undefined) return wanted;
  return refuse(`--${option} must be some of ${all.map(({ name }) => name).join(', ')}: got ${unknown}`);
}

const OUR_OWN = new Set(['no-pool', 'rearguard', 'hand', 'hand-batched', 'python']);

const isInstalled = (loads) =>
  loads.every(({ contestants }) =>
    contestants.every(
      ({ file }) => OUR_OWN.has(file) || existsSync(new URL(`../node_modules/${file}`, import.meta.url)),
    ),
  );

const OPTIONS = {
  loads: { type: 'string' },
  only: { type: 'string' },
  before: { type: 'string' },
  rounds: { type: 'string' },
  ms: { type: 'string' },
  quick: { type: 'boolean' },
  json: { type: 'boolean' },
  save: { type: 'string' },
  list: { type: 'boolean' },
};

function parsed(args, more) {
  try {
    return parseArgs({ args, options: { ...OPTIONS, ...more } }).values;
  } catch (error) {
    return refuse(error.message);
  }
}

function list(all) {
  for (const { name, title, contestants } of all)
    console.log(`${name.padEnd(18)} ${title}\n${' '.repeat(19)}${contestants.map((each) => each.name).join(', ')}`);
}

export function refuse(why) {
  console.error(why);
  process.exitCode = 2;
  return undefined;
}
