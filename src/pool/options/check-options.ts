import { optionHint } from '#option-hints';
import type {
  OpenPoolOptions,
  SolveOptions,
  TaskOptions,
  WorkerPoolOptions,
} from '../../base/contract/pool-options.js';
import type { Scheduler } from '../../base/contract/scheduler.js';
import { OptionError } from '../../base/errors/error-classes.js';
import { bareObject } from '../../base/interop/pollution.js';
import { checkAll, type Rule, type Rules, reading } from '../../platform/option-rules.js';
import { type CheckedWorker, checkWorker } from '../../workers/check-worker.js';
import { rateRule } from './key-option-rules.js';
import { type CheckedPoolOptions, callRules, poolRules, sizeRule } from './pool-option-rules.js';
import {
  type CheckedSolveOptions,
  type CheckedTaskOptions,
  checkCombination,
  commonTaskRules,
  solveRules,
  taskRules,
} from './solve-option-rules.js';

export { type CheckedWorker, checkWorker } from '../../workers/check-worker.js';
export type { CheckedPoolOptions } from './pool-option-rules.js';
export type { CheckedSolveOptions, CheckedTaskOptions } from './solve-option-rules.js';

/** `WorkerPoolOptions` with their defaults. Can be used as `CheckedPoolOptions` and as `CheckedSolveOptions`. */
export type CheckedWorkerPoolOptions<T, R> = CheckedPoolOptions &
  CheckedSolveOptions<T, R> & { readonly scheduler: Scheduler<T>; readonly worker: CheckedWorker<T, R> };

/**
 * Checks the options of a pool before any thread is started.
 *
 * @param options - `undefined` means all defaults
 * @param defaults - `size`: the default number of workers
 * @throws OptionError: an option is unknown or invalid; the first one found
 */
export function checkOpenPoolOptions(
  options: OpenPoolOptions | undefined,
  defaults: { size: number },
): CheckedPoolOptions {
  return checkAll(options, { ...poolRules(defaults), ...callRules() }, optionHint);
}

/**
 * Checks the options of one stream of tasks.
 *
 * @param options - `undefined` means all defaults
 * @throws OptionError: an option is unknown or invalid; the first one found
 */
export function checkSolveOptions<T, R>(options?: SolveOptions<T, R>): CheckedSolveOptions<T, R> {
  return checkCombination(checkAll(options, solveRules<T, R>(), optionHint));
}

/**
 * Checks the options of one stream of outcomes. They are those of a stream of tasks without `deadLetters`,
 * `processResult` and `onOutcome`, which apply only to results.
 *
 * @param options - `undefined` means all defaults
 * @throws OptionError: an option is unknown, invalid, or not supported by `outcomes()`; the first one found
 */
export function checkOutcomesOptions<T, R>(options?: SolveOptions<T, R>): CheckedSolveOptions<T, R> {
  const checked = checkSolveOptions<T, R>(options);
  for (const [option, instead] of OF_RESULTS) {
    const given = checked[option];
    if (given === undefined) continue;
    throw new OptionError(option, given, `${option} is not an option of outcomes(): ${instead}, or use solve()`);
  }
  return checked;
}

/**
 * Checks a new value for an option of a pool that runs.
 *
 * @throws OptionError: it is invalid
 */
export function checkLimit(
  option: 'size' | 'rate',
  given: unknown,
): Pick<CheckedPoolOptions, 'size'> | Pick<CheckedPoolOptions, 'rate'> {
  if (option === 'size') return { size: sizeRule(given, option) };
  return { rate: rateRule(given, option) };
}

const OF_RESULTS = [
  ['deadLetters', 'failed tasks are among the outcomes, as those with status "failed"'],
  ['processResult', 'process the value of each outcome with status "done" where you consume them'],
  ['onOutcome', 'it emits what that would get'],
] as const;

const TASK_RULES = /* @__PURE__ */ commonTaskRules();
const ALL_TASK_RULES = /* @__PURE__ */ taskRules();

/** Each rule costs time in every call, so calls with only the common options are spared the others. */
function rulesOfCall(options: object | undefined): typeof TASK_RULES {
  if (options?.constructor !== Object) return ALL_TASK_RULES;
  for (const name in options) if (!Object.hasOwn(TASK_RULES, name)) return ALL_TASK_RULES;
  return TASK_RULES;
}

/**
 * Checks the options of one task.
 *
 * @param options - `undefined` means all defaults
 * @throws OptionError: an option is unknown or invalid; the first one found
 */
export function checkTaskOptions<T>(options?: TaskOptions<T>): CheckedTaskOptions<T> {
  const rules = reading('options', options, () => rulesOfCall(options));
  // Options without a rule are missing in the result.
  return Object.assign(bareObject<object>(), checkAll(options, rules as Rules<CheckedTaskOptions<T>>, optionHint));
}

/**
 * Checks the options of `workerPool`, including that scheduler and worker are present. The kind of the scheduler is
 * checked later, when its source is made.
 *
 * @param defaults - as in `checkOpenPoolOptions`
 * @param allowedProtocols - as in `checkWorker`
 * @throws OptionError: an option is missing, unknown or invalid; the first one found
 */
export function checkWorkerPoolOptions<T, R>(
  options: WorkerPoolOptions<T, R>,
  defaults: { size: number },
  allowedProtocols: readonly string[],
  moreRules?: Record<string, Rule<unknown>>,
): CheckedWorkerPoolOptions<T, R> {
  const rules: Rules<CheckedWorkerPoolOptions<T, R>> = {
    scheduler: schedulerRule<T>(),
    worker: (given) => checkWorker<T, R>(given, allowedProtocols),
    ...poolRules(defaults),
    ...solveRules<T, R>(),
    ...moreRules,
  };
  return checkCombination(checkAll(options, rules, optionHint));
}

export const schedulerRule =
  <T>(): Rule<Scheduler<T>> =>
  (given, option) => {
    if (given !== undefined && given !== null) return given as Scheduler<T>;
    throw new OptionError(
      option,
      given,
      'scheduler is missing: give an iterable, an Observable, or a function that makes one',
    );
  };
