import picocolors from 'picocolors';
import type { Observable } from 'rxjs';
import type { PoolStatus } from '../../../base/types/pool-status.js';
import { callable, checkAll, integerAtLeast, need, or, type Rules } from '../../../platform/option-rules.js';
import type { Unit } from './format-numbers.js';
import { displayLines } from './progress-display.js';
import { type DisplayContext, lastLine, logLine } from './progress-lines.js';
import { type ProgressScreen, surfaceOf } from './screen.js';

/** A pool whose progress can be shown, as returned by `createPool` or `workerPool`. */
export interface Watchable {
  readonly status$: Observable<PoolStatus>;
}

/** Options of `showProgress`. An option that is `undefined` has its default. */
export interface ProgressOptions {
  /** Where the progress is shown. Default: `process.stderr`. */
  readonly screen?: ProgressScreen | undefined;
  /** The word for a task: `'file'`, or `['entry', 'entries']` if the plural is irregular. Default `'task'`. */
  readonly unit?: string | readonly [one: string, many: string] | undefined;
  /** The expected number of tasks, a non-negative integer. Used while `PoolStatus.total` is unknown. Default: none. */
  readonly total?: number | undefined;
  /** Returns a custom line, shown below the display. Called each time the display is drawn. Default: none. */
  details?(): string;
  /** Whether the display is removed at the end. Default false: it is replaced by a summary line. */
  readonly clear?: boolean | undefined;
}

/** Controls a progress display. */
export interface Progress extends Disposable {
  /** Writes a line above the display. Use this instead of `console.log`, whose output the display would overwrite. */
  log(text: string): void;
  /** Stops the display. Idempotent. Called automatically when the pool has stopped. */
  end(): void;
}

const LIVE_MS = 80;
const FIRST_LINE_MS = 1_000;
const LINES_MS = 5_000;

/**
 * Shows the progress of a pool. On a terminal, it draws a live display of completion, throughput, worker states and
 * failures. In pipes, files and CI, it writes a plain line every five seconds.
 *
 * The display fits the width of the terminal, respects `NO_COLOR` and `FORCE_COLOR`, does not change the cursor or
 * Ctrl-C, and does not keep the process alive. `showProgress` subscribes to `status$`, which does not start the pool: a
 * `workerPool` is shown once it is subscribed to.
 *
 * @param pool - what `createPool` or `workerPool` returned.
 * @param options - where and how the progress is shown.
 * @returns an object that writes lines above the display and can stop it. The display stops automatically when the pool
 *   has stopped or failed.
 * @throws OptionError: an option is unknown or invalid.
 * @example
 * {@includeCode ../../../../docs/snippets/guides/progress.ts}
 */
export function showProgress(pool: Watchable, options?: ProgressOptions): Progress {
  const { screen, unit, total, details, clear } = checkAll<Checked>(options, RULES);
  const surface = surfaceOf(screen, process.env);
  const colors = picocolors.createColors(surface.hasColors);
  let status: PoolStatus | undefined;
  let startedAt: number | undefined;
  let ended = false;
  let timer: NodeJS.Timeout | undefined;

  const context = (): DisplayContext => ({
    unit: unitOf(unit),
    elapsedMs: performance.now() - (startedAt ?? 0),
    details: details?.() ?? '',
    columns: surface.columns(),
    colors,
  });
  const draw = (): void => {
    if (status) surface.draw(surface.isLive ? displayLines(status, context()) : [logLine(status, context())]);
  };
  const begin = (): void => {
    startedAt = performance.now();
    // Node prints a warning at the cursor, where the next drawing would erase it.
    if (surface.isLive) process.prependListener('warning', surface.clear);
    const scheduleDraw = (ms: number): void => {
      timer = setTimeout(() => {
        draw();
        scheduleDraw(surface.isLive ? LIVE_MS : LINES_MS);
      }, ms).unref();
    };
    scheduleDraw(surface.isLive ? LIVE_MS : FIRST_LINE_MS);
  };
  const end = (): void => {
    if (ended) return;
    ended = true;
    clearTimeout(timer);
    process.off('warning', surface.clear);
    subscription.unsubscribe();
    if (clear) surface.clear();
    else if (status && startedAt !== undefined) surface.draw([lastLine(status, context())]);
    surface.leave();
  };
  const subscription = pool.status$.subscribe((latest) => {
    if (ended) return;
    const hasStartedClosing = latest.closing && status?.closing === false;
    status = withTotal(latest, total);
    if (startedAt === undefined && latest.phase !== 'new') begin();
    if (hasStartedClosing && startedAt !== undefined) draw();
    if (isOver(latest)) queueMicrotask(end);
  });
  return { log: (text) => surface.print(text), end, [Symbol.dispose]: end };
}

function withTotal(status: PoolStatus, expected: number | undefined): PoolStatus {
  if (expected === undefined || status.total !== undefined) return status;
  const { pulled, enqueued, done, failed, cancelled, rate } = status;
  const total = Math.max(expected, pulled) + enqueued;
  const remaining = total - done - failed - cancelled;
  return { ...status, total, remainingTime: rate > 0 ? (remaining * 1000) / rate : undefined };
}

const isOver = ({ phase, workers }: PoolStatus): boolean =>
  phase === 'stopped' || (phase === 'failed' && workers.every(({ state }) => state === 'stopped' || state === 'lost'));

const unitOf = (unit: string | readonly [string, string]): Unit =>
  typeof unit === 'string' ? { one: unit, many: `${unit}s` } : { one: unit[0], many: unit[1] };

interface Checked {
  readonly screen: ProgressScreen;
  readonly unit: string | readonly [one: string, many: string];
  readonly total: number | undefined;
  readonly details: (() => string) | undefined;
  readonly clear: boolean;
}

const RULES: Rules<Checked> = {
  screen: (value) =>
    or(
      need<ProgressScreen>(
        'an object with a write method',
        (screen: ProgressScreen | null) => typeof screen?.write === 'function',
      ),
      process.stderr,
    )(value, 'screen'),
  unit: or(
    need<Checked['unit']>(
      'a string, or an array of the singular and the plural',
      (unit: unknown) =>
        typeof unit === 'string' ||
        (Array.isArray(unit) && unit.length === 2 && unit.every((each) => typeof each === 'string')),
    ),
    'task',
  ),
  total: or(integerAtLeast(0)),
  details: or(callable<() => string>()),
  clear: or(
    need<boolean>('true or false', (value) => typeof value === 'boolean'),
    false,
  ),
};
