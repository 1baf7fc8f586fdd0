import { markdownTable } from '../support/markdown.mjs';
import { conditionsOf, medianOf } from '../support/print.mjs';

export function distributedTable(report) {
  const body = report.loads[0].rows.map((row) => [row.label, medianOf(row, 'tasks'), medianOf(row, 'rate')]);
  const head = ['System', 'Tasks', 'Tasks per second (higher is better)'];
  return `${markdownTable(head, body, '--:')}\n\n${conditionsOf(report)}`;
}
