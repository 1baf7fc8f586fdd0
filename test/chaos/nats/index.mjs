// Tests the work queue and `remote` with kills and partitions, and checks every result. test/chaos/README.md says what is judged.
//   npm run chaos:nats -- [--seed 1] [--seeds 10] [--parallel 4] [--modes remote] [--faults cut-server,kill-consumer]
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import Table from 'cli-table3';
import { findNatsServer, NO_SERVER } from '../../../test/support/nats/nats-server.mjs';
import { openNetwork } from './network.mjs';
import { KILLS, MODES, PARTITIONS, planOf, settingsOf } from './plan.mjs';
import { runSeed } from './run.mjs';

const OPTIONS = {
  seed: { type: 'string', default: '1' },
  seeds: { type: 'string', default: '10' },
  parallel: { type: 'string', default: '4' },
  faults: { type: 'string', default: KILLS.join(',') },
  modes: { type: 'string', default: MODES.join(',') },
};

const chosen = await choose().catch((error) => {
  console.error(error.message);
  process.exit(2);
});
cleanUpAtExit();
print(await runAll(chosen));

/** Validates the options and checks the prerequisites. */
async function choose() {
  const { values } = parseArgs({ options: OPTIONS });
  const [first, count, parallel] = ['seed', 'seeds', 'parallel'].map((name) => {
    if (/^[1-9]\d*$/.test(values[name])) return Number(values[name]);
    throw new Error(`--${name} must be a positive integer: got ${values[name]}`);
  });
  const kinds = listOf('faults', values.faults, [...KILLS, ...PARTITIONS]);
  const modes = listOf('modes', values.modes, MODES);
  const { version } = findNatsServer();
  if (!version) throw new Error(NO_SERVER);
  const seeds = modes.flatMap((mode) =>
    Array.from({ length: count }, (_, at) => ({ ...settingsOf(mode, first + at), version })),
  );
  if (kinds.some((kind) => PARTITIONS.includes(kind))) await (await openNetwork(['trial'])).close();
  return { seeds, parallel, kinds };
}

function listOf(option, text, allowed) {
  const names = text === 'all' ? allowed : text.split(',');
  if (names.every((name) => allowed.includes(name))) return names;
  throw new Error(`--${option} must be all, or some of ${allowed}: got ${text}`);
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
      const run = await runSeed(settings, planOf(settings, kinds)).catch((error) => ({
        complaints: [`could not be run: ${error.stack}`],
      }));
      runs.push({ ...settings, ...run });
      const verdict = run.complaints.length === 0 ? 'passed' : `FAILED: ${run.complaints[0]}`;
      console.error(`[${runs.length}/${seeds.length}] ${settings.mode}, seed ${settings.seed}: ${verdict}`);
    }
  }
  await Promise.all(Array.from({ length: parallel }, oneByOne));
  return runs.sort((a, b) => a.mode.localeCompare(b.mode) || a.seed - b.seed);
}

function print(runs) {
  const seconds = (gap) => (gap ? `${(gap.ms / 1_000).toFixed(1)} s` : '');
  const table = new Table({
    head: ['mode', 'seed', 'servers', 'with', 'faults', 'tasks', 'repeated', 'longest gap', 'after', 'seconds', ''],
    style: { head: [], border: [], compact: true },
  });
  for (const { mode, seed, servers, version, features, struck, tasks, repeated, gap, ...run } of runs) {
    const setting = [mode, seed, `${servers} × ${version}`, features.join(', ')];
    const verdict = run.complaints.length === 0 ? 'passed' : 'FAILED';
    table.push([...setting, struck, tasks, repeated, seconds(gap), gap?.what, run.seconds?.toFixed(0), verdict]);
  }
  console.log(table.toString());
  const failed = runs.filter(({ complaints }) => complaints.length > 0);
  for (const { mode, seed, complaints, logs } of failed)
    console.log([`${mode}, seed ${seed}${logs ? `, logs in ${logs}` : ''}`, ...complaints].join('\n  → '));
  console.log(`Node ${process.version}: ${runs.length - failed.length} of ${runs.length} seeds passed`);
  process.exitCode = failed.length === 0 ? 0 : 1;
}
