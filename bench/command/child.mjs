// Runs the command once and prints the measurements: `child.mjs <load> <csv|rearguard|miller> <scale>`.
import { spawnSync } from 'node:child_process';
import { createReadStream, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { builtUrl } from '../support/build.mjs';
import { report } from '../support/measurement.mjs';
import { fail } from '../support/options.mjs';
import { inputOf } from './inputs.mjs';
import { LOADS } from './loads.mjs';

const [loadName, pool, scale] = process.argv.slice(2);
const load = LOADS.find(({ name }) => name === loadName);
const variables = {
  NODE: process.execPath,
  COMMAND: fileURLToPath(builtUrl('cli/rearguard')),
  WORKER: fileURLToPath(new URL('./length.worker.mjs', import.meta.url)),
  INPUT: inputOf(load, pool === 'rearguard' ? 'ndjson' : 'csv', Number(scale)),
  OUTPUT: join(process.env.BENCH_FOLDER, 'output'),
};
const run = '"$NODE" "$COMMAND" run "$WORKER" --size 2 > "$OUTPUT"';
const script = pool === 'miller' ? `mlr -S --no-auto-unflatten --c2l cat "$INPUT" | ${run}` : `${run} "$INPUT"`;

// GNU time adds up the CPU time of all processes of the pipe, and takes the memory of the largest.
const usage = join(process.env.BENCH_FOLDER, 'usage');
const { error, status } = spawnSync(
  'time',
  ['-f', '%e %U %S %M', '-o', usage, 'bash', '-o', 'pipefail', '-c', script],
  {
    env: { ...process.env, ...variables },
    stdio: ['ignore', 'ignore', 'inherit'],
  },
);
if (error) fail(`GNU time is needed (Debian: apt-get install time): ${error.message}`);
if (status !== 0) process.exit(status ?? 1);
const [seconds, user, system, peakKb] = readFileSync(usage, 'utf8').split(' ').map(Number);

let results = 0;
let sum = 0;
for await (const line of createInterface({ input: createReadStream(variables.OUTPUT) })) {
  results++;
  sum += Number(line);
}
report({ ms: 1_000 * seconds, cpuMs: 1_000 * (user + system), peakMb: peakKb / 1024, results, sum });
