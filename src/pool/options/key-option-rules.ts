import { safeOptions } from '../../base/interop/prototype-pollution.js';
import type { PerKey, Rate } from '../../base/types/pool-options.js';
import type { KeyRules } from '../../base/types/task-queue.js';
import {
  flag,
  integerAtLeast,
  invalidOption,
  isIntegerAtLeast,
  milliseconds,
  need,
  nested,
  or,
  type Rule,
  type Rules,
} from '../../platform/option-rules.js';

/** The per-key options, which apply to the tasks of a stream or to the `run()` calls of a pool. */
export interface KeyOptions {
  readonly perKey?: PerKey | undefined;
}

export const rateRule: Rule<Rate | undefined> = or(nested({ limit: integerAtLeast(1), interval: milliseconds }));

export const limitRules = <D>(concurrency: D): Rules<{ concurrency: number | D; rate: Rate | undefined }> => ({
  concurrency: or(
    need<number>(
      'a positive integer, or Infinity',
      (value) => value === Number.POSITIVE_INFINITY || isIntegerAtLeast(value, 1),
    ),
    concurrency,
  ),
  rate: rateRule,
});

export const keyOptionRules = (): Rules<Required<KeyOptions>> => ({
  perKey: or(
    nested<PerKey>({
      ...limitRules(undefined),
      fair: or(flag),
    }),
  ),
});

/** Applies the defaults. */
export function keyRulesOf(options: KeyOptions): KeyRules {
  const { perKey } = safeOptions(options);
  const { concurrency = 1, rate, fair = false } = safeOptions(perKey);
  return { concurrency, rate, fair };
}

type StreamOptions = KeyOptions & { readonly [K in 'key' | 'ordered']?: unknown };

/** @throws OptionError: `perKey` is set without `key`, or `perKey.fair` is combined with `ordered`. */
export function checkKeyOptions({ key, perKey, ordered }: StreamOptions): void {
  if (perKey && !key) throw invalidOption('key', key, 'a function that returns the key of a task when perKey is set');
  if (safeOptions(perKey).fair && ordered) throw invalidOption('perKey.fair', true, 'omitted when ordered is set');
}
