import type { PoolStatus } from 'rearguard';
import { number } from './units.js';

/** The final task counts of a run, and whether they are consistent. */
export interface CountCheck {
  /** `pulled 1,234 = done 1,230 + failed 4` */
  readonly equation: string;
  /** One sentence for each count that is wrong. Empty if all are right. */
  readonly broken: readonly string[];
}

/** Counts that were taken outside of the pool. */
export interface ObservedCounts {
  /** Number of files that the scheduler sent. Undefined if it was stopped early. */
  readonly scheduled: number | undefined;
  readonly results: number;
  readonly deadLetters: number;
}

/** Compares the counts of the pool with each other and with those taken outside. */
export function checkCounts(status: PoolStatus, observed: ObservedCounts): CountCheck {
  const { pulled, done, failed, cancelled } = status;
  const open = status.queued + status.inFlight + status.waitingRetry;
  const settled = done + failed + cancelled;
  const broken: string[] = [];
  const same = (one: number, what: string, other: number, otherWhat: string): void => {
    if (one !== other) broken.push(`${one} ${what}, but ${other} ${otherWhat}`);
  };
  same(pulled, 'tasks pulled', settled, 'with an outcome');
  if (open > 0) broken.push(`${open} tasks without an outcome`);
  // Results that wait for a full downstream stage when the run is stopped are not emitted. The journal keeps them.
  const kept = observed.scheduled === undefined ? Math.max(done - observed.results, 0) : 0;
  same(done - kept, 'tasks done', observed.results, 'results received');
  same(failed, 'tasks failed', observed.deadLetters, 'dead letters received');
  if (observed.scheduled !== undefined) same(pulled, 'tasks pulled', observed.scheduled, 'files found');
  return { equation: equation(status) + (kept > 0 ? `; ${number(kept)} not passed on` : ''), broken };
}

function equation({ pulled, done, failed, cancelled }: PoolStatus): string {
  const sum = `pulled ${number(pulled)} = done ${number(done)} + failed ${number(failed)}`;
  return cancelled > 0 ? `${sum} + cancelled ${number(cancelled)}` : sum;
}
