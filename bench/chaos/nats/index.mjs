// Tests the work queue with kills and partitions, and checks every result. bench/README.md says what is judged.
//   npm run chaos:nats -- [--seed 1] [--seeds 10] [--parallel 8] [--faults cut-server,kill-consumer]
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import Table from 'cli-table3';
import { findNatsServer, NO_SERVER } from '../../../test/support/nats/nats-server.mjs';
import { openNetwork } from './network.mjs';
import { FAULTS, planOf, settingsOf } from './plan.mjs';
import { runSeed } from './run.mjs';

const OPTIONS = {
  seed: { type: 'string', default: '1' },
  seeds: { type: 'string', default: '10' },
  parallel: { type: 'string', default: '8' },
  faults: { type: 'string', default: FAULTS.join(',') },
};

const chosen = await choose().catch((error) => {
  console.error(error.message);
  process.exit(2);
});
cleanUpAtExit();
print(await runAll(chosen));

/** Checks the options, and that all is there. */
async function choose() {
  const { values } = parseArgs({ options: OPTIONS });
  const [first, count, parallel] = ['seed', 'seeds', 'parallel'].map((name) => {
    if (/^[1-9]\d*$/.test(values[name])) return Number(values[name]);
    throw new Error(`--${name} must be a whole number from 1: got ${values[name]}`);
  });
  const kinds = values.faults.split(',');
  if (kinds.some((kind) => !FAULTS.includes(kind)))
    throw new Error(`--faults takes some of ${FAULTS}: got ${values.faults}`);
  const { version } = findNatsServer();
  if (!version) throw new Error(NO_SERVER);
  const seeds = Array.from({ length: count }, (_, at) => ({ ...settingsOf(first + at), version }));
  await (await openNetwork(['trial'])).close();
  return { seeds, parallel, kinds };
}

/** Processes and namespaces end with this process. Their files are all in one folder. */
function cleanUpAtExit() {
  const root = mkdtempSync(join(tmpdir(), 'rearguard-chaos-'));
  process.env.TMPDIR = root;
  process.once('exit', () => rmSync(root, { recursive: true, force: true, maxRetries: 5 }));
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(130));
}

async function runAll({ seeds, parallel, kinds }) {
  // Clusters take longest.
  const waiting = seeds.toSorted((a, b) => b.servers - a.servers);
  const runs = [];
  async function oneByOne() {
    for (let settings = waiting.shift(); settings; settings = waiting.shift()) {
      const tell = (what) => console.error(`[${runs.length}/${seeds.length}] seed ${settings.seed}: ${what}`);
      const run = await runSeed(settings, planOf(settings, kinds), tell).catch((error) => ({
        complaints: [`could not be run: ${error.stack}`],
      }));
      runs.push({ ...settings, ...run });
      tell(run.complaints.length === 0 ? 'passed' : `FAILED: ${run.complaints[0]}`);
    }
  }
  await Promise.all(Array.from({ length: parallel }, oneByOne));
  return runs.sort((a, b) => a.seed - b.seed);
}

function print(runs) {
  const seconds = (gap) => (gap ? `${(gap.ms / 1_000).toFixed(1)} s` : '');
  const table = new Table({
    head: ['seed', 'servers', 'with', 'faults', 'tasks', 'came again', 'longest gap', 'after', 'seconds', ''],
    style: { head: [], border: [], compact: true },
  });
  for (const { seed, servers, version, features, struck, tasks, again, gap, ...run } of runs) {
    const setting = [seed, `${servers} × ${version}`, features.join(', ')];
    const verdict = run.complaints.length === 0 ? 'passed' : 'FAILED';
    table.push([...setting, struck, tasks, again, seconds(gap), gap?.what, run.seconds?.toFixed(0), verdict]);
  }
  console.log(table.toString());
  const failed = runs.filter(({ complaints }) => complaints.length > 0);
  for (const { seed, complaints, logs } of failed)
    console.log([`seed ${seed}${logs ? `, logs in ${logs}` : ''}`, ...complaints].join('\n  → '));
  const [worst] = runs.filter(({ gap }) => gap).sort((a, b) => b.gap.ms - a.gap.ms);
  if (worst) console.log(`longest gap: ${seconds(worst.gap)} after ${worst.gap.what}, in seed ${worst.seed}`);
  console.log(`Node ${process.version}: ${runs.length - failed.length} of ${runs.length} seeds passed`);
  process.exitCode = failed.length === 0 ? 0 : 1;
}
