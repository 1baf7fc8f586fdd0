import { DEVELOPMENT } from '#development';
import { nodeRules } from '#node-option-rules';
import { isDevelopment, warn } from '#platform';
import { CloneWarning } from '../../base/serialization/clone-warning.js';
import type { CreatePoolOptions, PoolOptions, Recycle, Retry } from '../../base/types/pool-options.js';
import { DEFAULT_TIMEOUTS } from '../../platform/default-timeouts.js';
import {
  type Checked,
  integerAtLeast,
  invalidOption,
  isIntegerAtLeast,
  isRecord,
  megabytes,
  milliseconds,
  millisecondsOrInfinity,
  need,
  nested,
  nonNegativeMs,
  or,
  type Rule,
  type Rules,
} from '../../platform/option-rules.js';
import { serializerRule } from '../../workers/check-worker.js';
import { type KeyOptions, keyOptionRules, rateRule } from './key-option-rules.js';
import type { CheckedNodeOptions } from './node-option-rules.js';
import { retryRule } from './solve-option-rules.js';

type Times = 'startTimeout' | 'stopTimeout' | 'idleTimeout';

const warnOfCloneLoss = (loss: string): void =>
  warn(
    `${loss}. If data is missing, send plain data or use the serializer option. This warning does not appear in production`,
  );

/** Creates a pool's warning about values that cloning silently changes. Production does without the check. */
export const createCloneWarning = (): CloneWarning | undefined =>
  DEVELOPMENT && isDevelopment() ? new CloneWarning(warnOfCloneLoss) : undefined;

/** `PoolOptions` with their defaults. */
export type CheckedPoolOptions = Checked<
  Omit<PoolOptions, 'size' | 'recycle' | keyof CheckedNodeOptions>,
  'concurrencyPerWorker' | Times
> &
  KeyOptions &
  CheckedNodeOptions & {
    /** Only for pools that take `run()` calls. Undefined: no limit. */
    readonly maxQueue?: number | undefined;
    readonly taskDefaults?: TaskDefaults;
    /** Set by `spreadArgs`. */
    readonly spread?: boolean | undefined;
    /** Only with an `ExternalWorker`: the most that it may raise its concurrency to. Undefined: no limit. */
    readonly maxConcurrency?: number | undefined;
    /** Present only in development. */
    readonly cloneWarning?: CloneWarning | undefined;
    readonly size: { readonly min: number; readonly max: number };
    readonly recycle: Checked<Recycle, never>;
  };

const range = nested({ min: integerAtLeast(0), max: integerAtLeast(1) });

export const sizeRule: Rule<CheckedPoolOptions['size']> = (value, option) => {
  if (isIntegerAtLeast(value, 1)) return { min: value, max: value };
  if (!isRecord(value)) throw invalidOption(option, value, 'a positive integer, or { min, max }');
  const { min, max } = range(value, option);
  if (max < min) throw invalidOption(`${option}.max`, max, `at least ${option}.min, ${min}`);
  return { min, max };
};

const NEVER: CheckedPoolOptions['recycle'] = {
  maxTasks: undefined,
  maxAge: undefined,
  maxHeapMb: undefined,
  maxRssMb: undefined,
  onErrors: undefined,
};

/** The rules for the options of a pool. `defaults.size` is the default number of workers. */
export const poolRules = (defaults: { size: number }): Rules<Omit<CheckedPoolOptions, 'cloneWarning'>> => ({
  size: or(sizeRule, { min: defaults.size, max: defaults.size }),
  concurrencyPerWorker: or(integerAtLeast(1), 1),
  queueCapacity: or(integerAtLeast(1)),
  rate: rateRule,
  startTimeout: or(milliseconds, DEFAULT_TIMEOUTS.startTimeout),
  stopTimeout: or(milliseconds, DEFAULT_TIMEOUTS.stopTimeout),
  idleTimeout: or(millisecondsOrInfinity, 10_000),
  gracePeriod: or(nonNegativeMs),
  recycle: or(
    nested<CheckedPoolOptions['recycle']>({
      maxTasks: or(integerAtLeast(1)),
      maxAge: or(milliseconds),
      maxHeapMb: megabytes,
      maxRssMb: megabytes,
      onErrors: or(
        need(
          'an array of error names or codes, such as ["ExitStatus"]',
          (value: unknown) =>
            Array.isArray(value) &&
            value.every((each) => Number.isInteger(each) || (typeof each === 'string' && each !== '')),
        ),
      ),
    }),
    NEVER,
  ),
  ...nodeRules,
  workerData: (value) => value,
  serializer: serializerRule,
});

/** The options that the calls and streams of a pool inherit. */
export interface TaskDefaults {
  readonly timeout: number | undefined;
  readonly retry: Retry<unknown> | undefined;
}

/** The rules for the options that only `createPool` has. */
export const callRules = (): Rules<Checked<Omit<CreatePoolOptions, keyof PoolOptions>, never> & TaskDefaults> => ({
  timeout: or(millisecondsOrInfinity),
  retry: or(retryRule()),
  maxQueue: or(integerAtLeast(0)),
  ...keyOptionRules(),
});
