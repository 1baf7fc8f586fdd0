// What a journal costs, how fast a job goes on, and how fast queues are that keep their jobs in SQLite.
//   npm run bench -- journal [--quick]
// The queues are dependencies of a package of their own: npm ci --prefix bench/journal. bunqueue needs Bun: node test/compat/install.mjs runtimes.
import { execFile, fork } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs, promisify } from 'node:util';
import Table from 'cli-table3';
import { RUNTIMES } from '../../scripts/runtimes.mjs';
import { writeJournal } from './write-journal.mjs';

const here = (file) => fileURLToPath(new URL(file, import.meta.url));
const PLAIN = { head: [], border: [], compact: true };
const bun = RUNTIMES.find(({ name }) => name === 'Bun').command[0];

const median = (numbers) => numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)];
const perSecond = (rate) => `${Math.round(rate).toLocaleString('en')} /s`;
const times = (ratio) => `${ratio.toFixed(2)} ×`;

export async function journal(args) {
  const { quick } = parseArgs({ args, options: { quick: { type: 'boolean', default: false } } }).values;
  const folder = mkdtempSync(join(tmpdir(), 'bench-journal-'));
  const table = new Table({ head: ['', 'measured', 'required', ''], style: PLAIN });
  let holds = true;
  const add = (what, measured, required, isGood) => {
    holds &&= isGood !== false;
    table.push([what, measured, required, isGood === undefined ? '' : isGood ? 'good' : 'MISSED']);
  };
  const run = async (command, ...rest) => {
    const { stdout } = await promisify(execFile)(command, rest.map(String), { maxBuffer: 2 ** 24 });
    return JSON.parse(stdout);
  };
  try {
    const scale = quick ? 5 : 1;
    let fastest = 0;
    for (const [name, count, us, required] of [
      ['tiny tasks', 2e6, 0, 0.5],
      ['tasks of 10 µs', 2e5, 10, 0.8],
    ]) {
      const { without, kept } = await run(process.execPath, here('speed.mjs'), folder, count / scale, 3, us);
      const share = median(kept.map((rate, at) => rate / without[at]));
      fastest = Math.max(fastest, median(kept));
      const rates = `${perSecond(median(kept))} of ${perSecond(median(without))}: ${times(share)}`;
      add(`${name} with a journal`, rates, `≥ ${required} ×`, share >= required);
    }
    for (const tasks of ['number', 'id']) {
      const path = join(folder, tasks);
      const count = 1e7 / scale;
      writeJournal(path, count, tasks);
      const { ms, mb } = await resumed(path, count, tasks);
      const measured = `${(ms / 1000).toFixed(1)} s, ${mb.toFixed(0)} MB`;
      const isGood = ms < 10_000 && mb < 300;
      add(`first result after ${count.toLocaleString('en')} tasks by ${tasks}`, measured, '< 10 s, < 300 MB', isGood);
      rmSync(path);
    }
    for (const [name, command, advice] of [
      ['plainjobs', process.execPath, 'npm ci --prefix bench/journal'],
      ['bunqueue', bun, 'npm ci --prefix bench/journal && node test/compat/install.mjs runtimes'],
    ]) {
      if (!existsSync(here(`node_modules/${name}`)) || !existsSync(command)) {
        add(name, `left out: ${advice}`, '');
        continue;
      }
      const count = 5_000 / scale;
      const { ms, sum } = await run(command, here(`peers/${name}.mjs`), folder, count);
      if (sum !== (count * (count + 1)) / 2) throw new Error(`${name} has lost jobs`);
      const rate = count / (ms / 1000);
      add(`tiny tasks, beside ${name}`, `${perSecond(rate)}: ${times(fastest / rate)}`, '≥ 10 ×', fastest >= 10 * rate);
    }
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
  console.log(table.toString());
  if (!holds) process.exitCode = 1;
}

/** Goes on with a journal in a new process. Resolves with the time to the first result, and the memory until then. */
function resumed(path, count, tasks) {
  return new Promise((resolve, reject) => {
    const child = fork(here('resume.mjs'), [path, String(count), tasks]);
    child.on('message', resolve);
    child.on('exit', () => reject(new Error('the run ended without a result')));
  });
}
