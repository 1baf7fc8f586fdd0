// Prints how rearguard and other pools handle faults, and writes the tables into the comparison and RESULTS.md.
//   npm run bench -- faults [--json] [--only rearguard,piscina]
// Each pair of a pool and a fault runs in its own process. With `--only`, those pages stay unchanged.
import { existsSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { note } from '../support/progress.mjs';
import { FAULTS } from './behaviours.mjs';
import { measureCell } from './measure-cell.mjs';
import { printTable } from './print.mjs';
import { writeTable } from './write-table.mjs';

const LABELS = { threads: 'threads.js' };
const ROWS = [
  { peer: 'rearguard', how: 'once', label: 'rearguard' },
  ...['threads', 'piscina', 'tinypool', 'workerpool', 'poolifier'].map((peer) => ({
    peer,
    how: 'once',
    label: LABELS[peer] ?? peer,
  })),
  { peer: 'rearguard', how: 'once', retry: 1, label: 'retry: 1, one fault' },
  { peer: 'rearguard', how: 'always', retry: 1, label: 'retry: 1, a fault at every attempt' },
];

export async function faults(args) {
  const { values } = parseArgs({
    args,
    options: { json: { type: 'boolean' }, only: { type: 'string' } },
  });
  const only = values.only?.split(',');
  const rows = ROWS.filter(({ peer }) => only?.includes(peer) ?? true);
  const missing = rows.some(
    ({ peer }) => peer !== 'rearguard' && !existsSync(new URL(`../node_modules/${peer}`, import.meta.url)),
  );
  if (missing) return fail('the peers are not installed: npm ci --prefix bench (or --only rearguard)');

  const table = [];
  for (const row of rows) {
    const cells = [];
    for (const fault of Object.keys(FAULTS)) {
      note(`${row.label}: ${FAULTS[fault]}`);
      cells.push(await measureCell(row, fault));
    }
    table.push({ ...row, cells });
  }
  note('');
  if (only === undefined) writeTable(table);
  if (values.json) return console.log(JSON.stringify({ node: process.version, table }, null, 2));
  printTable(table);
}

function fail(reason) {
  console.error(reason);
  process.exitCode = 2;
}
