// Tries what rearguard and other pools can do, prints it, and writes it to docs/start/comparison.md.
//   npm run bench -- features [--rows maxQueue,Deno] [--only rearguard,piscina]
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import Table from 'cli-table3';
import { GROUPS, PEERS, programOf, ROWS } from './rows.mjs';
import { answersOf, keyOf, titleOf, withFeatures } from './table.mjs';
import { tryCell } from './try-cell.mjs';

const PAGE = new URL('../../docs/start/comparison.md', import.meta.url);
const AT_A_TIME = 2;
const LABEL_WIDTH = 37;
const ANSWER_WIDTH = 12;

export async function features(args) {
  const { values } = parseArgs({ args, options: { rows: { type: 'string' }, only: { type: 'string' } } });
  const rows = ROWS.filter((row) => values.rows?.split(',').some((part) => row.includes(part)) ?? true);
  const peers = PEERS.filter((peer) => values.only?.split(',').includes(peer) ?? true);
  if (rows.length === 0) return refuse(`--rows takes parts of labels: got ${values.rows}`);
  if (peers.length === 0) return refuse(`--only takes ${PEERS.join(', ')}: got ${values.only}`);
  for (const folder of ['bench', 'bench/features/runtimes'])
    if (!existsSync(new URL(`../../${folder}/node_modules`, import.meta.url)))
      return refuse(`the packages to try are not installed: npm ci --prefix ${folder}`);

  // Cells that are not tried now keep their answers.
  const answers = answersOf(readFileSync(PAGE, 'utf8'));
  const failures = [];
  const cells = rows
    .flatMap((row) => peers.map((peer) => ({ row, peer })))
    .filter(({ row, peer }) => programOf(row, peer));
  const tryNext = async () => {
    for (let cell = cells.shift(); cell; cell = cells.shift()) {
      const { row, peer } = cell;
      note(`${cells.length} to go: ${row}: ${peer}`);
      const { answer, error } = await tryCell(row, peer);
      if (answer === undefined) failures.push(`${row}: ${peer}: ${error}`);
      else answers.set(keyOf(row, peer), answer);
    }
  };
  await Promise.all(Array.from({ length: AT_A_TIME }, tryNext));
  note('');
  for (const row of ROWS)
    if (!programOf(row, 'mergeMap')) answers.set(keyOf(row, 'mergeMap'), answers.get(keyOf(row, 'piscina')));

  print(answers, rows, peers);
  writeFileSync(PAGE, withFeatures(readFileSync(PAGE, 'utf8'), answers));
  for (const failure of failures) console.error(failure);
  if (failures.length > 0) process.exitCode = 1;
}

function print(answers, rows, peers) {
  const table = new Table({
    head: ['', ...peers.map(titleOf)],
    colWidths: [LABEL_WIDTH, ...peers.map(() => ANSWER_WIDTH)],
    wordWrap: true,
    style: { head: [], border: [] },
  });
  for (const { title, rows: all } of GROUPS) {
    const shown = Object.keys(all).filter((row) => rows.includes(row));
    if (shown.length > 0) table.push([{ colSpan: peers.length + 1, content: title }]);
    for (const row of shown) table.push([row, ...peers.map((peer) => answers.get(keyOf(row, peer)) ?? '?')]);
  }
  console.log(table.toString());
}

/** Shows on one line of the terminal what is being tried. */
function note(text) {
  if (process.stderr.isTTY) process.stderr.write(`\r\u001b[2K${text}`);
}

function refuse(why) {
  console.error(why);
  process.exitCode = 2;
}
