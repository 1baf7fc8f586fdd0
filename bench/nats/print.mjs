import Table from 'cli-table3';
import { median } from '../support/statistics.mjs';

const NAMES = { bullmq: 'BullMQ', bare: 'bare NATS', before: 'other build' };

/** Returns the median of the runs, or the worst if a limit is promised, and a cell that also has the minimum and maximum. */
function summarize({ part, shown, worst }, figures) {
  if (figures.length === 0) return { cell: '' };
  const values = figures.map(({ value }) => (part ? value[part] : value));
  const [min, max] = [Math.min(...values), Math.max(...values)];
  const value = worst ? max : median(values);
  return { value, cell: shown(value) + (values.length > 1 ? `\n(${shown(min)} … ${shown(max)})` : '') };
}

function verdict(target, value, ratio) {
  const judged = target?.ratio ? ratio : value;
  if (!target || !Number.isFinite(judged)) return '';
  return `${target.text}: ${(target.ratio ?? target.value)(judged) ? 'met' : 'MISSED'}`;
}

/** Prints the table. Returns whether all targets were met. */
export function printNats(facts, rows, figures) {
  const table = new Table({
    head: ['', 'rearguard', 'beside', '', 'ratio', 'target'],
    colAligns: ['left', 'right', 'left', 'right', 'right', 'left'],
    style: { head: [], border: [], compact: true },
  });
  for (const { name, lines, beside } of rows) {
    const of = (who) => figures.filter(({ engine, row }) => engine === who && row === name);
    const pairs = lines.flatMap((line) => (beside.length > 0 ? beside : [undefined]).map((other) => [line, other]));
    for (const [line, other] of pairs) {
      const [ours, theirs] = ['rearguard', other].map((who) => summarize(line, of(who)));
      const ratio = ours.value / theirs.value;
      const target = verdict(other === 'before' ? line.floor : line.target, ours.value, ratio);
      table.push([
        line.what,
        ours.cell,
        NAMES[other] ?? '',
        theirs.cell,
        Number.isFinite(ratio) ? `${ratio.toFixed(2)} ×` : '',
        target,
      ]);
    }
  }
  console.log(table.toString());
  console.log(
    `Node ${facts.node}, ${facts.processors} processors, nats-server ${facts.nats ?? 'none'} (one, file storage), Redis ${facts.redis ?? 'none'} (AOF everysec)\n` +
      `medians of ${facts.runs} runs; ${facts.delayMs} ms added between NATS and each client; killed host: ackWait (BullMQ: lockDuration) ${facts.ackWaitMs} ms`,
  );
  return table.every((cells) => !cells.at(-1).endsWith('MISSED'));
}
