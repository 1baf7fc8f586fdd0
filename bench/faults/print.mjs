import Table from 'cli-table3';
import { FAULTS } from './behaviours.mjs';

const WIDTH = 24;
const PLAIN_STYLE = { head: [], border: [] };

/** Prints how the faulty task ended and how many of the other tasks were done. */
export function printTable(rows) {
  const table = new Table({
    head: ['', ...Object.values(FAULTS)],
    colWidths: [16, ...Object.keys(FAULTS).map(() => WIDTH)],
    wordWrap: true,
    style: PLAIN_STYLE,
  });
  for (const { label, cells } of rows) table.push([label, ...cells.map(describe)]);
  console.log(table.toString());
}

function describe({ verdict, error, died, bystanders, ms }) {
  const lines = [ms === undefined ? verdict : `${verdict} (${(ms / 1000).toFixed(1)} s)`];
  if (error && (error.name || error.message))
    lines.push(shortened(`${error.name || 'no name'}: ${error.message.replace(/\s+/g, ' ') || 'no message'}`));
  if (died) lines.push(`process ended with code ${died.exitCode}`);
  lines.push(
    `${bystanders.done} of ${bystanders.of} done${bystanders.failed > 0 ? `, ${bystanders.failed} failed` : ''}`,
  );
  return lines.join('\n');
}

const shortened = (text) => (text.length > 60 ? `${text.slice(0, 59)}…` : text);
