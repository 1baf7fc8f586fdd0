// Writes the outcome of each fault into the comparison and RESULTS.md.
import { readFileSync, writeFileSync } from 'node:fs';
import { markdownTable, replaceBlock } from '../support/markdown.mjs';
import { installedVersion } from '../support/versions.mjs';
import { FAULTS } from './behaviours.mjs';

const COMPARISON = new URL('../../docs/comparison.md', import.meta.url);
const RESULTS = new URL('../RESULTS.md', import.meta.url);

/**
 * Writes two tables: one compares the pools without retries, and one shows what Rearguard's `retry` changes.
 *
 * @param {{ peer: string, label: string, retry?: number, cells: Awaited<ReturnType<import('./measure-cell.mjs').measureCell>>[] }[]} rows
 */
export function writeTable(rows) {
  const withoutRetry = rows.filter(({ retry }) => retry === undefined);
  const withRetry = rows.filter(({ retry }) => retry !== undefined);
  write(COMPARISON, 'faults', tableOf('Pool', withoutRetry));
  write(RESULTS, 'faults-with-retry', tableOf('Rearguard with', withRetry));
}

function write(page, block, table) {
  writeFileSync(page, replaceBlock(readFileSync(page, 'utf8'), block, `${table}\n\nNode ${process.version}.`));
}

const tableOf = (head, rows) =>
  markdownTable(
    [head, ...Object.values(FAULTS)],
    rows.map(({ peer, label, cells }) => [
      peer === 'rearguard' ? label : `${label} ${installedVersion(peer)}`,
      ...cells.map(describeCell),
    ]),
  );

function describeCell({ verdict, error, bystanders: { done, of } }) {
  const outcome = verdict === 'rejects' && error.name ? `\`${error.name}\`` : verdict;
  return done === of ? outcome : `${outcome} (${done} of ${of} others succeed)`;
}
