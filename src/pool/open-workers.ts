import type { SchedulerLike } from 'rxjs';
import { inlineLinks } from '#inline';
import {
  background,
  captureContext,
  carriers,
  lingeringThreads,
  noteOrigin,
  openLogs,
  warn,
  warnOnce,
} from '#platform';
import { argumentsOf } from '../base/interop/foreign-solver.js';
import { cloneOption } from '../base/serialization/clone-option.js';
import { sampleOf } from '../base/wire/serializer-sample.js';
import { fairClock, rxjsClock, rxjsTimer, wallClock } from '../platform/clocks.js';
import { DEFAULT_TIMEOUTS } from '../platform/default-timeouts.js';
import { refusal } from '../platform/option-rules.js';
import { Crew, type CrewEvents } from '../workers/crew.js';
import type { OpenLink } from '../workers/link/link.js';
import { threadLinks } from '../workers/link/thread/thread-link.js';
import type { StartTimer } from '../workers/timers.js';
import type { CheckedPoolOptions, CheckedWorker } from './options/check-options.js';

/**
 * Returns the function that starts the workers of a pool. Each pool needs its own.
 *
 * @throws OptionError: `setupData` cannot be cloned, so no worker could receive it.
 */
export function openLinks<T, R>(worker: CheckedWorker<T, R>, options: CheckedPoolOptions): OpenLink {
  const { concurrency, startTimeout, recycle, checkClones, spread, serializer } = options;
  const reportsMemory = (recycle.aboveHeapMb ?? recycle.aboveRssMb) !== undefined;
  const rules = { checkClones, remote: options.isolation === 'process' ? ('another process' as const) : undefined };
  const sample = sampleOf(serializer, 'pool');
  const setupData = cloneOption('setupData', options.setupData, rules, serializer);
  const linkConfig = { concurrency, setupData, sample, reportsMemory, recycleOn: recycle.onErrors?.slice(), ...rules };
  if (worker.kind === 'inline') {
    if (worker.isBare) warnOnce('REARGUARD_INLINE', () => INLINE_WARNING);
    const { faults, links = inlineLinks } = worker;
    // A bare function has no place to name the serializer.
    const hooks = worker.isBare ? { serializer } : worker.hooks;
    const module = { ...worker, hooks, solve: spread ? spreading(worker) : worker.solve };
    const open = links({ ...linkConfig, module: module as never, faults, clock: clockOf(worker) });
    return Object.assign(open, { logs: undefined });
  }
  const logs = openLogs?.(options.logs);
  const lingering = lingeringThreads?.(options, wallClock);
  const open = threadLinks({
    ...linkConfig,
    spread,
    abortTimeoutMs: Math.min(options.grace ?? DEFAULT_TIMEOUTS.grace, options.stopTimeout),
    source: worker,
    thread: { ...options, logs, origin: noteOrigin?.(options.isolation) },
    startTimeout,
    clock: fairClock,
    lingering,
    openCarrier: carriers?.(worker, options),
    logs: options.logs,
  });
  return Object.assign(open, { lingering, logs });
}

/** @throws OptionError: the worker is what `exposeSolver` or the like has returned */
function spreading<T, R>({ solve, isBare, links, offer }: CheckedWorker<T, R> & { kind: 'inline' }) {
  if (offer || !(isBare || links))
    throw refusal('spread', true, 'left out, because the worker calls exposeSolver: write ([a, b]) => … there');
  return (task: unknown): unknown => Reflect.apply(solve, undefined, argumentsOf(task));
}

const INLINE_WARNING =
  'The worker is a function with parameters, so it runs on this thread. For threads, give a worker file: ' +
  "new URL('./solve.worker.js', import.meta.url). In tests, use inlineWorker of rearguard/testing.";

/** Returns the clock of a pool with such workers. Without threads, it is one that can be virtual. */
export const clockOf = ({ kind }: Pick<CheckedWorker, 'kind'>): SchedulerLike =>
  kind === 'inline' ? rxjsClock : wallClock;

/** Wraps a kind of timer so that it does not count time in which this thread was blocked. */
const withFairClock =
  (timer: StartTimer): StartTimer =>
  (work, ms) => {
    const waiting = fairClock.start(timer, work, ms);
    return () => waiting.unsubscribe();
  };

const inlineBackoff: StartTimer = (work, ms) => {
  const waiting = rxjsTimer(work, ms, false);
  return () => waiting.unsubscribe();
};

/** Creates the workers of a pool. They are started, even later ones, in the present async context. */
export function createCrew(
  options: CheckedPoolOptions,
  open: OpenLink,
  clock: SchedulerLike,
  events: CrewEvents,
  isOneOff = false,
): Crew {
  const inContext = captureContext();
  const timers =
    clock === wallClock
      ? { background, fair: withFairClock, seed: Math.random() }
      : clock === rxjsClock && { backoff: inlineBackoff };
  return new Crew(
    {
      ...options,
      fair: undefined,
      ...timers,
      clock,
      isOneOff,
      warn,
      open: (id, told) => inContext(() => open(id, told)),
    },
    events,
  );
}
