// Writes the outcome of each fault into the comparison page.
import { readFileSync, writeFileSync } from 'node:fs';
import { markdownTable, replaceBlock } from '../support/markdown.mjs';
import { FAULTS } from './behaviours.mjs';

const PAGE = new URL('../../docs/comparison.md', import.meta.url);

/** @param {{ peer: string, label: string, cells: Awaited<ReturnType<import('./measure-cell.mjs').measureCell>>[] }[]} rows */
export function writeTable(rows) {
  const table = markdownTable(
    ['Pool', ...Object.values(FAULTS)],
    rows.map(({ peer, label, cells }) => [
      peer === 'rearguard' ? label : `${label} ${installedVersion(peer)}`,
      ...cells.map(describeCell),
    ]),
  );
  writeFileSync(PAGE, replaceBlock(readFileSync(PAGE, 'utf8'), 'faults', `${table}\n\nNode ${process.version}.`));
}

const installedVersion = (peer) =>
  JSON.parse(readFileSync(new URL(`../node_modules/${peer}/package.json`, import.meta.url), 'utf8')).version;

function describeCell({ verdict, error, bystanders: { done, of } }) {
  const outcome = verdict === 'rejects' && error.name ? `\`${error.name}\`` : verdict;
  return done === of ? outcome : `${outcome} (${done} of ${of} others succeed)`;
}
