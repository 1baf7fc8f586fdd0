import type { Colors } from 'picocolors/types.js';
import type { PoolStatus, WorkerStatus } from '../../../base/types/pool-status.js';
import { fitLine } from './fit-line.js';
import { count, duration, number, percent, perSecond, roughDuration, type Unit } from './format-numbers.js';

/** What is shown in addition to the status, and how. */
export interface DisplayContext {
  readonly unit: Unit;
  readonly elapsedMs: number;
  /** A line of text from the user. */
  readonly details: string;
  readonly columns: number;
  readonly colors: Colors;
}

export const isPresent = ({ state }: Pick<WorkerStatus, 'state'>): boolean => state !== 'stopped' && state !== 'lost';

/** Counts the tasks that succeeded, failed or were cancelled. */
export const settledOf = ({ done, failed, cancelled }: PoolStatus): number => done + failed + cancelled;

/** Counts the tasks that succeeded or failed. */
export const finishedOf = ({ done, failed }: PoolStatus): number => done + failed;

/** Lists what went wrong. `isError` is set if something was lost. */
export function problemsOf(status: PoolStatus): { readonly text: string; readonly isError: boolean }[] {
  const all = [
    [status.failed, '✖', 'failed', true],
    [status.lostWorkers, '✖', status.lostWorkers === 1 ? 'worker lost' : 'workers lost', true],
    [status.retried, '↻', status.retried === 1 ? 'retry' : 'retries', false],
    [status.dropped, '✖', 'dropped', true],
    [status.cancelled, '○', 'cancelled', false],
  ] as const;
  return all
    .filter(([some]) => some > 0)
    .map(([some, sign, what, isError]) => ({ text: `${sign} ${number(some)} ${what}`, isError }));
}

/** Returns the progress as one plain line, for logs. */
export function logLine(status: PoolStatus, { unit, elapsedMs, details }: DisplayContext): string {
  const settled = settledOf(status);
  const { total, remainingTime, rate } = status;
  const position =
    total === undefined || total === 0
      ? count(finishedOf(status), unit)
      : `${number(settled)} of ${count(total, unit)} (${percent(settled, total)})`;
  const remaining =
    remainingTime === undefined || total === undefined || settled >= total
      ? undefined
      : `${roughDuration(remainingTime)} left`;
  const words = [
    status.closing ? 'draining' : status.paused ? 'paused' : undefined,
    position,
    perSecond(rate),
    remaining,
    ...problemsOf(status).map(({ text }) => text.slice(2)),
    details,
  ];
  return [...words.filter((word) => word), duration(elapsedMs)].join(', ');
}

/** Returns the final summary line. */
export function lastLine(status: PoolStatus, { unit, elapsedMs, columns, colors }: DisplayContext): string {
  const finished = finishedOf(status);
  const hasSucceeded = status.phase === 'stopped' && status.failed === 0 && !(status.closing && status.cancelled > 0);
  const sign = hasSucceeded ? '✔' : status.phase === 'failed' ? '✖' : '!';
  const paint = hasSucceeded ? colors.green : status.phase === 'failed' ? colors.red : colors.yellow;
  return fitLine(
    [
      { text: sign, paint },
      { text: `${count(finished, unit)} in ${duration(elapsedMs)}`, paint: colors.bold },
      { text: perSecond((finished * 1000) / Math.max(elapsedMs, 1)), paint: colors.dim, rank: 1 },
      ...problemsOf(status).map(({ text, isError }) => ({ text, paint: isError ? colors.red : colors.yellow })),
    ],
    columns,
  );
}
