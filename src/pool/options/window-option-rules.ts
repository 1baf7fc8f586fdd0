import type { WindowOptions } from '../../base/contract/batch-solver.js';
import type { OpenPoolOptions, SolveOptions } from '../../base/contract/pool-options.js';
import { OptionError } from '../../base/errors/error-classes.js';
import { asGiven } from '../../base/interop/pollution.js';
import {
  type Checked,
  callable,
  nested,
  nonNegativeMs,
  or,
  type Rule,
  refusal,
  whole,
} from '../../platform/option-rules.js';

/** `WindowOptions` with their defaults. */
export type CheckedWindow = Checked<WindowOptions, 'withinMs'>;

/** The checked options of a pool that say how many tasks its workers take. */
export interface CrewLimits {
  readonly size: { readonly max: number };
  readonly concurrency: number;
  readonly window?: CheckedWindow | undefined;
}

export const windowRule = (): Rule<CheckedWindow> =>
  nested<CheckedWindow>({ size: whole(1), withinMs: or(nonNegativeMs, 10), by: or(callable()) });

/** Returns how many tasks all workers together run at the same time. With windows, one more is being filled. */
export const capacityOf = ({ size, concurrency, window }: CrewLimits): number =>
  window ? (size.max * concurrency + 1) * window.size : size.max * concurrency;

/** Why an option cannot be used with `window`. */
const CONFLICTS = {
  batch: 'each window is one message',
  transfer: 'the tasks of a failed window are sent again',
  transferTask: 'the tasks of a failed window are sent again',
  affinity: 'a window goes to any free worker',
  'perKey.rate': 'windows keep only the rate of the pool',
};

/** @throws OptionError: one of these options is given */
export function refuseWithWindow(options: { readonly [O in keyof typeof CONFLICTS]?: unknown }): void {
  for (const [option, given] of Object.entries(options)) {
    const why = CONFLICTS[option as keyof typeof CONFLICTS];
    if (given !== undefined) throw refusal(option, given, `left out in a pool with window, because ${why}`);
  }
}

/** @throws OptionError: other options of the pool would never let a window of this size run */
export function checkWindowLimits(
  { batch, rate, recycle, perKey }: Pick<OpenPoolOptions, 'batch' | 'rate' | 'recycle' | 'perKey'>,
  size: number,
): void {
  refuseWithWindow({ batch: batch === 'auto' ? undefined : batch, 'perKey.rate': perKey?.rate });
  for (const [option, limit = size] of Object.entries({
    'rate.limit': rate?.limit,
    'recycle.afterTasks': recycle?.afterTasks,
  })) {
    if (size > limit) throw refusal('window.size', size, `at most ${option}, ${limit}, which counts tasks`);
  }
}

type StreamOptions = Pick<SolveOptions<never, never>, 'resultCapacity' | 'perKey'> & {
  readonly transferTask?: unknown;
  readonly affinity?: unknown;
};

/**
 * Fits the options of a stream to the windows of its pool: by default, there is room for the results of all workers.
 *
 * @param raw - the options before they got their defaults
 * @throws OptionError: an option cannot be used with windows
 */
export function fitToWindows<O extends { readonly resultCapacity: number }>(
  pool: CrewLimits,
  checked: O,
  raw: StreamOptions | undefined,
): O {
  const given = asGiven(raw);
  // A pool without workers of its own learns only later how many tasks it runs at a time, and any may be resized.
  const isOpenEnded = (pool.size.max === 0 || pool.window) && given.resultCapacity === undefined;
  const options = isOpenEnded ? { ...checked, growsWithSlots: true } : checked;
  if (!pool.window) return options;
  const {
    transferTask,
    affinity,
    perKey,
    resultCapacity = Math.max(checked.resultCapacity, 2 * capacityOf(pool)),
  } = given;
  refuseWithWindow({ transferTask, affinity, 'perKey.rate': asGiven(perKey).rate });
  return { ...options, resultCapacity };
}

/** Returns the error of a pool whose option `window` does not match the kind of its solver. */
export const windowMismatch = (window: CheckedWindow | undefined): OptionError =>
  window
    ? refusal('window', window, 'left out, because the worker does not call exposeBatchSolver')
    : new OptionError('window', window, 'window is missing: a batch solver needs one, such as { size: 100 }');
