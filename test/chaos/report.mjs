import { styleText } from 'node:util';
import Table from 'cli-table3';
import { everyTask, slackOf } from './oracle.mjs';

const STYLE = { head: [], border: [], 'padding-left': 0, 'padding-right': 0 };
const number = (value) => value.toLocaleString('en');

/** Describes a plan in one line. */
export function describe({ seed, rate, pool, streams }) {
  const { size, concurrencyPerWorker, queueCapacity, recycle, gracePeriod, idleTimeout } = pool;
  const tasks = streams.reduce((sum, stream) => sum + stream.tasks.length, 0);
  const old = recycle ? Object.entries(recycle).map(([name, value]) => `recycle.${name} ${value}`) : [];
  const parts = [
    `${number(tasks)} tasks`,
    `${rate} % faulty`,
    `workers ${size.min}–${size.max}`,
    `concurrencyPerWorker ${concurrencyPerWorker}`,
    `queue ${queueCapacity}`,
    ...old,
    `gracePeriod ${gracePeriod}`,
    `idle ${idleTimeout}`,
    streams.map(({ kind, cancel }) => (cancel ? `${kind} (${cancel.how})` : kind)).join(' + '),
  ];
  return `seed ${seed}: ${parts.join(', ')}`;
}

/** Formats what happened as two lines of a table: attempts begun, by behaviour, and outcomes. */
export function tableOf({ begun, tally, status, ms }) {
  const kinds = Object.entries(begun);
  const attempts = table(
    ['attempts', ...kinds.map(([kind]) => kind)],
    ['', ...kinds.map(([, count]) => number(count))],
  );
  const outcomes = Object.entries({
    pulled: status.pulled,
    children: status.enqueued,
    done: status.done,
    failed: status.failed,
    cancelled: status.cancelled,
    retried: status.retried,
    'lost workers': status.lostWorkers,
    unplanned: tally.unplanned,
    seconds: (ms / 1000).toFixed(1),
  });
  const end = table(
    ['outcomes', ...outcomes.map(([name]) => name)],
    ['', ...outcomes.map(([, value]) => (typeof value === 'number' ? number(value) : value))],
  );
  return `${attempts}\n${end}`;
}

function table(head, row) {
  const chars = Object.fromEntries(
    [
      'top',
      'top-mid',
      'top-left',
      'top-right',
      'bottom',
      'bottom-mid',
      'bottom-left',
      'bottom-right',
      'left',
      'left-mid',
      'mid',
      'mid-mid',
      'right',
      'right-mid',
    ].map((part) => [part, '']),
  );
  const colAligns = head.map((_, at) => (at === 0 ? 'left' : 'right'));
  const lines = new Table({ head, colAligns, style: STYLE, chars: { ...chars, middle: '  ' } });
  lines.push(row);
  return lines.toString();
}

/** Formats a failing plan and its violations. Ordinary tasks are left out. */
export function history(plan, violations) {
  const lines = [describe(plan), `pool ${JSON.stringify(plan.pool)}`];
  for (const [at, { tasks, ...stream }] of plan.streams.entries()) {
    const { kind, ...rest } = stream;
    lines.push(`${kind} ${at} ${JSON.stringify(rest)}: ${tasks.length} tasks`);
    for (const { id, behaviours, children, uncloneable, aborted } of everyTask(tasks)) {
      const notes = [
        behaviours.join(', then '),
        uncloneable ? 'cannot be cloned' : '',
        children?.length > 0 ? `children ${children.map((child) => child.id).join(' ')}` : '',
        aborted ? 'is aborted' : '',
      ].filter((printProgress) => printProgress !== '');
      if (notes.length > 0) lines.push(`  task ${id}: ${notes.join('; ')}`);
    }
  }
  return [...lines, ...violations.map((violation) => `→ ${violation}`)].join('\n');
}

/** Whether a plan predicts exactly how each of its tasks ends. */
export const isExact = (plan) => !slackOf(plan).expected;

export const verdict = (good, text) => styleText(good ? 'green' : 'red', text);

/** Overwrites the progress line if stderr is a terminal. */
export function printProgress(text) {
  if (process.stderr.isTTY) process.stderr.write(`\r\u001b[2K${text}`);
}
