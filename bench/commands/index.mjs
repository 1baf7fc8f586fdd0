// A command for each file, from the start of the program to its end, beside GNU parallel and xargs.
//   npm run bench -- commands [--files 2000] [--jobs 2] [--rounds 3]
import { spawn } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import Table from 'cli-table3';
import { note } from '../speed/progress.mjs';
import { median } from '../speed/statistics.mjs';

const REARGUARD = fileURLToPath(new URL('../../dist/node/command/rearguard.js', import.meta.url));
const FILE_BYTES = 16 * 1024;
/** How many times as fast as GNU parallel it has to be. */
const TARGET = 2;

export async function commands(args) {
  const number = (fallback) => ({ type: 'string', default: fallback });
  const { values } = parseArgs({ args, options: { files: number('2000'), jobs: number('2'), rounds: number('3') } });
  const { files, jobs, rounds } = values;
  const contestants = [
    ['rearguard run --journal', process.execPath, REARGUARD, 'run', '-j', jobs, '--journal', 'log', '--', 'sha256sum'],
    ['parallel --joblog', 'parallel', '-j', jobs, '--joblog', 'log', 'sha256sum'],
    [`xargs -P ${jobs} -n 1`, 'xargs', '-P', jobs, '-n', '1', 'sha256sum'],
  ].map(([name, ...argv]) => ({ name, argv, times: [] }));
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-commands-'));
  try {
    const expected = writeFiles(folder, Number(files));
    for (let round = 0; round < Number(rounds); round++) {
      note(`round ${round + 1} of ${rounds}`);
      for (let turn = 0; turn < contestants.length; turn++) {
        const { argv, times } = contestants[(round + turn) % contestants.length];
        times.push(await timeOf(argv, folder, expected));
      }
    }
    note('');
    print(`${files} × sha256sum, ${jobs} at a time`, contestants);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Returns what sha256sum has to print, sorted. */
function writeFiles(folder, count) {
  const names = Array.from({ length: count }, (_, number) => `${number}.bin`);
  writeFileSync(join(folder, 'names'), `${names.join('\n')}\n`);
  const lines = names.map((name) => {
    const bytes = randomBytes(FILE_BYTES);
    writeFileSync(join(folder, name), bytes);
    return `${createHash('sha256').update(bytes).digest('hex')}  ${name}`;
  });
  return lines.sort().join('\n');
}

async function timeOf([program, ...args], cwd, expected) {
  for (const file of ['log', 'sums']) rmSync(join(cwd, file), { force: true });
  const stdio = [openSync(join(cwd, 'names'), 'r'), openSync(join(cwd, 'sums'), 'a'), 'inherit'];
  const beganAt = performance.now();
  const [code] = await once(spawn(program, args, { cwd, stdio }), 'exit');
  const ms = performance.now() - beganAt;
  for (const fd of stdio.slice(0, 2)) closeSync(fd);
  const sums = readFileSync(join(cwd, 'sums'), 'utf8').trimEnd().split('\n').sort().join('\n');
  if (code !== 0 || sums !== expected) throw new Error(`${program} ended with code ${code}, or gave wrong sums`);
  return ms;
}

function print(title, contestants) {
  const table = new Table({
    head: [title, 'ms', 'min–max'],
    colAligns: ['left', 'right', 'right'],
    style: { head: [], border: [], compact: true },
  });
  for (const { name, times } of contestants) {
    table.push([name, median(times).toFixed(0), `${Math.min(...times).toFixed(0)}–${Math.max(...times).toFixed(0)}`]);
  }
  console.log(String(table));
  const [own, parallel] = contestants;
  const ratio = median(own.times.map((ms, round) => parallel.times[round] / ms));
  console.log(`${ratio.toFixed(2)} × as fast as GNU parallel, at least ${TARGET}: ${ratio >= TARGET ? 'yes' : 'NO'}`);
}
