// Writes what became of the faulty task, and of the others, into the page that shows it.
import { readFileSync, writeFileSync } from 'node:fs';
import { FAULTS } from './deeds.mjs';
import { BYSTANDERS } from './limits.mjs';

const PAGE = new URL('../../docs/start/comparison.md', import.meta.url);
const TABLE = /^\| \| process\.exit \|.*\n(?:\|.*\n)+/m;

/** @param {{ label: string, cells: Awaited<ReturnType<import('./measure-cell.mjs').measureCell>>[] }[]} rows */
export function writeTable(rows) {
  const lines = [
    ['', ...Object.values(FAULTS), 'bystanders done'],
    [...Array.from({ length: cellCount }, () => '---'), '--:'],
    ...rows.map(({ label, cells }) => [label, ...cells.map(endOf), othersOf(cells)]),
  ];
  const table = lines.map((cells) => `| ${cells.join(' | ')} |\n`.replace(/^\| {2}/, '| ')).join('');
  writeFileSync(
    PAGE,
    readFileSync(PAGE, 'utf8').replace(TABLE, () => table),
  );
}

const cellCount = Object.keys(FAULTS).length + 1;

function endOf({ verdict, error }) {
  if (!verdict.startsWith('typed error')) return verdict;
  return `\`${error.name}\`${verdict.slice('typed error'.length)}`;
}

/** One number if it is the same for every fault. */
function othersOf(cells) {
  const done = new Set(cells.map(({ bystanders }) => bystanders.done));
  if (done.size === 1) return `${[...done]} of ${BYSTANDERS}`;
  return cells.map(({ fault, bystanders }) => `${FAULTS[fault]} ${bystanders.done}`).join(', ');
}
