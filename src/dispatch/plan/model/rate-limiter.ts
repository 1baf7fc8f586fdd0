import type { Rate } from '../../../base/contract/pool-options.js';

/** A rate limit, with the tasks that were handed out recently. */
export interface RateLimiter extends Rate {
  /** Tasks handed out less than `perMs` ago, the oldest first. Tasks handed out at the same time share one entry. */
  readonly recent: DispatchRecord[];
  /** Total number of tasks in `recent`. */
  count: number;
}

/** Number of tasks handed out at one time. */
export interface DispatchRecord {
  readonly at: number;
  readonly count: number;
}

export const newRateLimiter = ({ limit, perMs }: Rate): RateLimiter => ({ limit, perMs, recent: [], count: 0 });

/** Removes entries that are `perMs` old or older at `now`. */
export function expireOld(rateLimiter: RateLimiter, now: number): void {
  const { recent, perMs } = rateLimiter;
  let expired = 0;
  for (const { at, count } of recent) {
    // Use the same sum as `nextAllowedAt`: because of rounding, `now - at` could be less than the time that was waited.
    if (at + perMs > now) break;
    rateLimiter.count -= count;
    expired++;
  }
  if (expired > 0) recent.splice(0, expired);
}

/** Records that `count` tasks are handed out at `now`. */
export function recordAssigned(rateLimiter: RateLimiter, count: number, now: number): void {
  const { recent } = rateLimiter;
  rateLimiter.count += count;
  const last = recent.at(-1);
  if (last?.at === now) recent[recent.length - 1] = { at: now, count: last.count + count };
  else recent.push({ at: now, count });
}

/**
 * Moves the latest entry to `now`, when its tasks were actually sent. The rate counts from then, however long sending
 * took.
 */
export function confirmSent(rateLimiter: RateLimiter, now: number): void {
  const { recent } = rateLimiter;
  const last = recent.at(-1);
  if (last && last.at < now) recent[recent.length - 1] = { at: now, count: last.count };
}

/** Returns how many more tasks may be handed out now. */
export const remainingByRate = (rateLimiter: Pick<RateLimiter, 'limit' | 'count'> | undefined): number =>
  rateLimiter ? Math.max(0, rateLimiter.limit - rateLimiter.count) : Number.POSITIVE_INFINITY;

/** Returns when the next task may be handed out after the limit was reached. */
export const nextAllowedAt = ({ recent, perMs }: RateLimiter): number | undefined => recent[0] && recent[0].at + perMs;
