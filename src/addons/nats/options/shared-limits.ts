import type { PerKey, Rate } from '../../../base/contract/pool-options.js';
import { flag, need, nested, or, type Rule, refusal } from '../../../platform/option-rules.js';
import { limitRules } from '../../../pool/extension.js';
import type { Limit } from '../shared/claim-table.js';

/**
 * Limits that hold for the calls and streams of all controllers of a pool together. Give each controller the same ones.
 * A controller without the option is neither limited nor counted.
 *
 * **Backpressure** Tasks wait in their queues, and controllers are served in the order in which they asked. A task
 * that is limited travels alone, after a write to the key-value bucket `RG_<name>_LIMITS`.
 *
 * **Cancellation** A task counts until its worker has given it up. What a dead controller held is free at most 4 s
 * after `ackWait + grace`: by default within 14 s.
 */
export interface SharedLimits {
  /** Maximum number of attempts, or of windows, at a time: a whole number from 1. Default `Infinity`. */
  readonly concurrency?: number | undefined;
  /** Limits how fast attempts are handed to hosts. It is as exact as the clocks of the controllers agree. Default: no limit. */
  readonly rate?: Rate | undefined;
  /**
   * The same two limits for each `key`, whatever the solver; `concurrency` is 1 by default. A task whose key is an object
   * or a symbol fails with a `TaskError`. Cannot be combined with `window`. Default: keys count within one controller.
   */
  readonly perKey?: Pick<PerKey, 'concurrency' | 'rate'> | undefined;
  /**
   * Whether tasks with the same `id` in different controllers are executed once, and all get the outcome. Only for
   * `openNatsPool`, and not with `window`. Default false: ids count within one controller.
   */
  readonly ids?: boolean | undefined;
  /** Number of servers in the cluster that keep a copy of the buckets: 1, 3 or 5. The first controller decides. Default 1. */
  readonly replicas?: number | undefined;
}

/** `SharedLimits` with their defaults. */
export interface CheckedShared extends Limit {
  readonly perKey: Limit | undefined;
  readonly ids: boolean;
  readonly replicas: number;
}

export const replicasRule: Rule<number> = or(
  need<number>('1, 3 or 5', (given) => [1, 3, 5].includes(given)),
  1,
);

export const sharedRule = (): Rule<CheckedShared> =>
  nested<CheckedShared>({
    ...limitRules(Number.POSITIVE_INFINITY),
    perKey: or(nested<Limit>(limitRules(1))),
    ids: or(flag, false),
    replicas: replicasRule,
  });

/** @throws OptionError: the limits cannot be kept for windows of this size */
export function checkSharedWindows({ rate, perKey, ids }: CheckedShared, size: number): void {
  const wanted = 'left out in a pool with window, because a window gets one permit for all its tasks';
  if (perKey) throw refusal('shared.perKey', perKey, wanted);
  if (ids) throw refusal('shared.ids', ids, wanted);
  if (rate && size > rate.limit)
    throw refusal('window.size', size, `at most shared.rate.limit, ${rate.limit}, which counts tasks`);
}
