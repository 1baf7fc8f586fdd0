import type { NextObserver } from 'rxjs';
import { OptionError } from '../../base/errors/error-classes.js';
import type { DeadLetter } from '../../base/types/outcome.js';
import type { Retry, SolveOptions, TaskOptions } from '../../base/types/pool-options.js';
import {
  type Checked,
  callable,
  flag,
  integerAtLeast,
  invalidOption,
  isDuration,
  isIntegerAtLeast,
  isRecord,
  MAX_DELAY_MS,
  milliseconds,
  millisecondsOrInfinity,
  need,
  nested,
  or,
  type Rule,
  type Rules,
} from '../../platform/option-rules.js';
import { checkKeyOptions, keyOptionRules } from './key-option-rules.js';

/** `SolveOptions` with their defaults. */
export type CheckedSolveOptions<T, R> = Checked<
  Omit<SolveOptions<T, R>, 'retry' | 'deadLetters'>,
  'maxCrashes' | 'ordered' | 'processConcurrency'
> & {
  readonly retry: Retry<T> | undefined;
  readonly deadLetters: NextObserver<DeadLetter<T>> | undefined;
};

const isSignal = (input: Partial<AbortSignal> | null): boolean =>
  typeof input?.aborted === 'boolean' &&
  typeof input.addEventListener === 'function' &&
  typeof input.removeEventListener === 'function';

/** An abort signal of any realm or polyfill, recognised by its members. */
const abortSignal: Rule<AbortSignal> = (input, option) => {
  if (isSignal(input as Partial<AbortSignal> | null)) return input as AbortSignal;
  const { signal } = (input ?? {}) as { signal?: Partial<AbortSignal> | null };
  const expected = isSignal(signal ?? null) ? 'an AbortSignal (pass its "signal")' : 'an AbortSignal';
  throw invalidOption(option, input, expected);
};

const isCount = (input: unknown): input is number => input === Infinity || isIntegerAtLeast(input, 0);

export const retryRule = <T>(): Rule<Retry<T>> => {
  const rule = nested<Retry<T>>({
    count: or(need<number>('a non-negative integer or Infinity', isCount), Infinity),
    delay: or(
      need<NonNullable<Retry<T>['delay']>>(
        `a non-negative number of milliseconds, up to ${MAX_DELAY_MS}, or a function`,
        (input) => typeof input === 'function' || isDuration(input),
      ),
      0,
    ),
    resetOnSuccess: or(flag),
    shouldRetry: or(callable<NonNullable<Retry<T>['shouldRetry']>>()),
  });
  return (input, option) => {
    if (isRecord(input)) return rule(input, option);
    if (isCount(input)) return { count: input, delay: 0, shouldRetry: undefined };
    throw invalidOption(option, input, 'a non-negative integer, Infinity, or { count, delay, shouldRetry }');
  };
};

const observer = <V>(input: unknown, option: string): NextObserver<V> => {
  if (typeof (input as { next?: unknown } | null)?.next === 'function') return input as NextObserver<V>;
  if (typeof input === 'function') return { next: (value) => input(value) };
  throw invalidOption(option, input, 'a function, or an observer with a next function');
};

/** Accepts a timeout, or a function that returns one. The function is wrapped to validate its return value too. */
const timeoutRule =
  <T>(): Rule<NonNullable<SolveOptions<T, unknown>['timeout']>> =>
  (input, option) =>
    typeof input === 'function'
      ? (task: T) => or(millisecondsOrInfinity)(input(task), option)
      : millisecondsOrInfinity(input, option);

/**
 * Rejects options that are valid alone but not together.
 *
 * @throws OptionError: `ordered` with `priority`. Tasks with a high priority would finish first, then wait for all
 * earlier tasks and fill the result buffer.
 */
export function checkCombination<O extends Pick<CheckedSolveOptions<unknown, unknown>, 'ordered' | 'priority'>>(
  options: O,
): O {
  checkKeyOptions(options);
  if (!options.ordered || !options.priority) return options;
  const message = 'ordered cannot be combined with priority: remove one of the two options';
  throw new OptionError('ordered', true, message);
}

/** The rules for the options of one stream of tasks. */
export const solveRules = <T, R>(): Rules<CheckedSolveOptions<T, R>> => ({
  deadLetters: or(observer<DeadLetter<T>>),
  processResult: or(callable()),
  transferList: or(callable()),
  signal: or(abortSignal),
  maxCrashes: or(integerAtLeast(1), 3),
  timeout: or(timeoutRule<T>()),
  retry: or(retryRule<T>()),
  ordered: or(flag, false),
  key: or(callable()),
  ...keyOptionRules(),
  priority: or(callable()),
  processConcurrency: or(integerAtLeast(1), 1),
  journal: or(
    need('a journal, such as fileJournal(path)', (input: { wrapStream?: unknown } | null) => input?.wrapStream),
  ),
  onProgress: or(callable()),
  onInterrupted: or(callable()),
  onOutcome: or(callable()),
});

/** The checked options of one task. */
export type CheckedTaskOptions<T = unknown> = Checked<Omit<TaskOptions<T>, 'retry'>, never> & {
  readonly retry: Retry<T> | undefined;
};

const value = /* @__PURE__ */ need('a value (only streams accept a function)', (input) => typeof input !== 'function');

/** The rules for the options of one task. */
export const taskRules = (): Rules<CheckedTaskOptions> => ({
  signal: or(abortSignal),
  timeout: or(millisecondsOrInfinity),
  retry: or(retryRule()),
  transferList: or(
    need(
      'an array of transferable objects',
      (input: unknown) => Array.isArray(input) && input.every((each) => Object(each) === each),
    ),
  ),
  key: value,
  priority: or(need('a finite number', Number.isFinite)),
  queueTimeout: or(milliseconds),
  maxCrashes: or(integerAtLeast(1)),
  onProgress: or(callable()),
});
