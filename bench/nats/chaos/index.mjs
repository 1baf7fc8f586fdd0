// Tests many machines with faults: kills hosts, the controller, the server, or all of them with SIGKILL, restarts them, and checks every result.
//   npm run chaos:nats -- [--seed 1] [--seeds 10] [--tasks 1000] [--ms 10] [--kills 5] [--slots 8] [--bytes 0] [--without key,rate]
import { parseArgs } from 'node:util';
import { findNatsServer, NO_SERVER } from '../../../scripts/nats-server.mjs';
import { runSeed } from './run.mjs';
import { FEATURES } from './workload.mjs';

const DEFAULTS = { seed: 1, seeds: 10, tasks: 1_000, ms: 10, kills: 5, slots: 8, bytes: 0 };

const COLUMNS = [
  'seed',
  'kills',
  'seconds',
  'lost',
  'duplicates',
  'out of order',
  'two of a key',
  'over a rate',
  'against priority',
  'repeated after a kill',
];

const options = Object.fromEntries(
  Object.entries(DEFAULTS).map(([name, number]) => [name, { type: 'string', default: `${number}` }]),
);
const { without, ...values } = parseArgs({ options: { ...options, without: { type: 'string' } } }).values;
const leftOut = without?.split(',') ?? [];
const features = FEATURES.filter((feature) => !leftOut.includes(feature));
const settings = Object.fromEntries(Object.entries(values).map(([name, text]) => [name, Number(text)]));
const wrong = Object.entries(settings).find(([, number]) => !Number.isSafeInteger(number) || number < 0);
const { version } = findNatsServer();

if (wrong) refuse(`--${wrong[0]} must be a whole number from 0: got ${values[wrong[0]]}`);
else if (leftOut.some((name) => !FEATURES.includes(name)))
  refuse(`--without takes some of ${FEATURES}: got ${without}`);
else if (version === undefined) refuse(NO_SERVER);
else await main();

async function main() {
  const { seed, seeds, tasks, ms, kills, slots, bytes } = settings;
  const aligned = (cells) => cells.map((cell, at) => `${cell}`.padStart(COLUMNS[at].length)).join('  ');
  console.log(COLUMNS.join('  '));
  let bad = 0;
  for (let each = seed; each < seed + seeds; each++) {
    note(`seed ${each}: ${tasks.toLocaleString('en')} tasks, ${kills} kills`);
    const run = await runSeed({ seed: each, tasks, ms, kills, slots, bytes, features });
    note('');
    if (run.complaints.length > 0) bad++;
    const { struck, seconds, found, again, complaints } = run;
    const counts = [found.lost, found.doubled, found.misordered, found.overlapping, found.early, found.outranked].map(
      ({ length }) => length,
    );
    const row = aligned([each, struck, seconds.toFixed(1), ...counts, again]);
    console.log(`${row}  ${complaints.length === 0 ? 'passed' : 'FAILED'}`);
    for (const complaint of complaints) console.log(`  → ${complaint}`);
  }
  const payload = bytes > 0 ? ` and ${bytes.toLocaleString('en')} bytes, there and back` : '';
  console.log(
    `\n${tasks.toLocaleString('en')} tasks of ${ms} ms${payload}; features: ${features.join(', ') || 'none'}; 2 hosts with ${slots} slots, nats-server ${version}, Node ${process.version}: ` +
      (bad === 0 ? `${seeds === 1 ? 'the seed' : `all ${seeds} seeds`} passed` : `${bad} of ${seeds} seeds FAILED`),
  );
  process.exitCode = bad === 0 ? 0 : 1;
}

/** Shows on one line of the terminal what is running. */
function note(text) {
  if (process.stderr.isTTY) process.stderr.write(`\r\u001b[2K${text}`);
}

function refuse(why) {
  console.error(why);
  process.exitCode = 2;
}
