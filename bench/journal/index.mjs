// What `incremental` costs: a rerun of the command in which nothing has changed, and a first run that reads many files.
import { execFile } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism, cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { builtUrl } from '../support/build.mjs';
import { markdownTable, replaceBlock } from '../support/markdown.mjs';
import { parseOptions } from '../support/options.mjs';
import { formatRatio } from '../support/print.mjs';
import { note } from '../support/progress.mjs';
import { runOnce } from '../support/rounds.mjs';
import { median } from '../support/statistics.mjs';
import { SIZE } from './close.mjs';

const RESULTS = new URL('../RESULTS.md', import.meta.url);
const FILES_CHILD = new URL('./child.mjs', import.meta.url);
const COMMAND = fileURLToPath(builtUrl('cli/rearguard'));
const ECHO_WORKER = fileURLToPath(new URL('./echo.worker.mjs', import.meta.url));
const LOAD = { name: 'overhead', title: 'what `incremental` costs if the tasks are trivial', contestants: [] };
const COUNTS = [20_000, 200_000];
const FILE_BYTES = 1_000;

const formatSeconds = (ms) => `${(ms / 1000).toFixed(1)} s`;

/** Each column has a title, its figure in one round, and the format of the median. */
const COLUMNS = [
  ['Rows: first run', ({ firstMs }) => firstMs, formatSeconds],
  ['Rows: rerun / first run', ({ firstMs, rerunMs }) => rerunMs / firstMs, formatRatio],
  ['Files: CPU time with / without', ({ withMs, withoutMs }) => withMs / withoutMs, formatRatio],
  [
    'Files: extra CPU time for each',
    ({ withMs, withoutMs, count }) => (withMs - withoutMs) / count,
    (ms) => `${ms.toFixed(2)} ms`,
  ],
];

/** Prints the table. At the full size, it also writes it into RESULTS.md. */
export async function journal(args) {
  const { rounds, scale } = parseOptions(args, [LOAD]);
  const counts = COUNTS.map((count) => Math.ceil(count * scale));
  using files = temporaryFolder();
  note(`${LOAD.name}: writing the files`);
  for (let id = 0; id < Math.max(...counts); id++) {
    writeFileSync(join(files.path, `${id}.txt`), String(id).padEnd(FILE_BYTES));
  }
  const rows = [];
  for (const count of counts) {
    const tasks = count.toLocaleString('en');
    const results = [];
    for (let round = 0; round < rounds; round++) {
      note(`${LOAD.name}: round ${round + 1} of ${rounds}: ${tasks} tasks`);
      results.push({ count, ...(await measureRows(count)), ...(await measureFiles(files.path, count)) });
    }
    rows.push([tasks, ...COLUMNS.map(([, figureOf, format]) => format(median(results.map(figureOf))))]);
  }
  note('');
  const table = markdownTable(['Tasks', ...COLUMNS.map(([title]) => title)], rows, '--:');
  const machine = `Node ${process.version}, ${availableParallelism()} cores (${cpus()[0].model}), ${SIZE} workers`;
  const text = `${table}\n\nLower is better. ${machine}. ${rounds === 1 ? 'One run each' : `Medians of ${rounds} runs`}.`;
  console.log(`${LOAD.name}: ${LOAD.title}\n${text}\n`);
  if (scale === 1) writeFileSync(RESULTS, replaceBlock(readFileSync(RESULTS, 'utf8'), 'overhead', text));
}

const temporaryFolder = () => mkdtempDisposableSync(join(tmpdir(), 'bench-journal-'));

/** Returns the elapsed times of the command's first run and of its rerun. */
async function measureRows(count) {
  using folder = temporaryFolder();
  const lines = Array.from({ length: count }, (_, id) => JSON.stringify({ id, name: `row ${id}` }));
  writeFileSync(join(folder.path, 'input.ndjson'), lines.join('\n'));
  const flags = `--size ${SIZE} --journal job.journal --incremental --id id --output output.ndjson`.split(' ');
  const args = [...process.execArgv, COMMAND, 'run', ECHO_WORKER, 'input.ndjson', ...flags];

  async function timeCommand() {
    const start = performance.now();
    await promisify(execFile)(process.execPath, args, { cwd: folder.path });
    const ms = performance.now() - start;
    const printed = readFileSync(join(folder.path, 'output.ndjson'), 'utf8').trimEnd().split('\n').length;
    if (printed !== count) throw new Error(`${printed} results were printed instead of ${count}`);
    return ms;
  }
  return { firstMs: await timeCommand(), rerunMs: await timeCommand() };
}

/** Returns the CPU times of a first run with and without `incremental`. */
async function measureFiles(files, count) {
  async function cpuMsOf(incremental) {
    using folder = temporaryFolder();
    const env = { BENCH_RUN: JSON.stringify({ files, count, incremental }) };
    const { cpuMs } = await runOnce(FILES_CHILD, LOAD, { pool: join(folder.path, 'job.journal'), env }, 1);
    return cpuMs;
  }
  return { withoutMs: await cpuMsOf(false), withMs: await cpuMsOf(true) };
}
