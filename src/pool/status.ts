import {
  auditTime,
  distinctUntilChanged,
  EMPTY,
  map,
  merge,
  mergeWith,
  type Observable,
  of,
  type SchedulerLike,
  switchMap,
} from 'rxjs';
import type { Phase, PoolStatus, SolverStatus } from '../base/contract/pool-status.js';
import type { StreamId } from '../base/contract/task.js';
import type { Dispatcher } from '../dispatch/dispatcher.js';
import { type TaskStream, zeroCounters } from '../dispatch/task-stream.js';
import type { TaskCounters } from '../dispatch/types.js';
import { rxjsClock } from '../platform/clocks.js';
import type { PlainStatus } from './metrics.js';

const SAMPLE_MS = 100;

interface StatusSource {
  readonly phase: Phase;
  readonly changed$: Observable<void>;
  /** Task durations are measured while this has a subscriber. */
  readonly measuring$: Observable<never>;
  status(): PoolStatus;
}

/** Emits the status on subscription and when the phase changes, and samples other changes. Never completes. */
export function statusStream(pool: StatusSource, clock: SchedulerLike = rxjsClock): Observable<PoolStatus> {
  const samples$ = pool.changed$.pipe(auditTime(SAMPLE_MS, clock));
  // Unlike `startWith`, this subscribes before it emits, so a change that the subscriber causes is not missed.
  const andNow = mergeWith<void, [undefined]>(of(undefined));
  return merge(pool.measuring$, pool.changed$).pipe(
    andNow,
    map(() => pool.phase),
    distinctUntilChanged(),
    // A failed pool still has workers to stop, but a stopped one must leave no timer behind.
    switchMap((phase) => (phase === 'stopped' ? EMPTY : samples$).pipe(andNow)),
    map(() => pool.status()),
  );
}

const share = (part: number, whole: number): string => `${Math.floor((part / whole) * 100)} %`;

/** `1h 2m`, `3m 20s`, `12s` */
function timeLeft(ms: number): string {
  const seconds = Math.max(1, Math.round(ms / 1000));
  if (seconds < 60) return `${seconds}s`;
  const minutes = Math.floor(seconds / 60);
  return minutes < 60 ? `${minutes}m ${seconds % 60}s` : `${Math.floor(minutes / 60)}h ${minutes % 60}m`;
}

/** `running, 1204 of 5000 tasks (24 %), 3 failed, 64 queued, 4 in flight, 310/s, 12s left, 4 workers 93 % busy` */
export function statusText(status: PoolStatus): string {
  const { phase, closing, paused, done, failed, cancelled, queued, waitingRetry, inFlight } = status;
  const { total, rate, etaMs, lostWorkers, workers, utilization } = status;
  const settled = done + failed + cancelled;
  const present = workers.filter(({ state }) => state !== 'stopped' && state !== 'lost').length;
  const state = phase === 'running' && closing ? 'draining' : phase;
  const isComplete = total === undefined || total <= settled;
  const pieces = [
    paused ? `${state}, paused` : state,
    isComplete ? `${settled} tasks` : `${settled} of ${total} tasks (${share(settled, total)})`,
    failed > 0 && `${failed} failed`,
    cancelled > 0 && `${cancelled} cancelled`,
    queued > 0 && `${queued} queued`,
    waitingRetry > 0 && `${waitingRetry} waiting for a retry`,
    inFlight > 0 && `${inFlight} in flight`,
    rate > 0 && phase === 'running' && `${Number(rate.toPrecision(3))}/s`,
    !isComplete && etaMs !== undefined && `${timeLeft(etaMs)} left`,
    lostWorkers > 0 && `${lostWorkers} ${lostWorkers === 1 ? 'worker' : 'workers'} lost`,
    present > 0 && `${present} worker${present === 1 ? '' : 's'} ${share(utilization, 1)} busy`,
  ];
  return pieces.filter(Boolean).join(', ');
}

/** Gives a status its text. The function is not enumerable, so that a status stays plain data. */
export const withText = (status: Omit<PoolStatus, 'toString'>): PoolStatus =>
  Object.defineProperty(status as PoolStatus, 'toString', {
    value(this: PoolStatus) {
      return statusText(this);
    },
  });

/** Adds up the counts of a pool's status. `totals` returns the number of tasks that was announced for a stream. */
export function statusOf(
  phase: Phase,
  state: Dispatcher,
  totals: (feed: StreamId) => number | undefined,
  rest: Pick<PlainStatus, 'closing' | 'dropped' | 'lostWorkers' | 'lingering' | 'workers'>,
): Omit<PlainStatus, 'queuedMs' | 'ranMs'> {
  const sum = closedCounts(zeroCounters());
  for (const counters of state.closedCounters.values()) addCounters(sum, counters);
  let total: number | undefined = sum.pulled + sum.enqueued;
  for (const feed of state.streams.values()) {
    addFeed(sum, feed);
    // Calls have no scheduler.
    const isKnown = feed.phase !== 'open' || feed.config.kind === 'calls';
    const expected = isKnown ? feed.counters.pulled : totals(feed.id);
    total =
      total === undefined || expected === undefined
        ? undefined
        : total + Math.max(expected, feed.counters.pulled) + feed.counters.enqueued;
  }
  return { phase, paused: state.isPaused, ...sum, total, ...rest };
}

/** How many tasks are in each state. */
export type TaskCounts = Record<Exclude<keyof SolverStatus, 'queuedMs' | 'ranMs'>, number>;

/** Adds up the counts of each named solver. */
export function countsBySolver(
  { closedCounters, streams: feeds }: Dispatcher,
  offered: readonly string[] | undefined,
): Map<string, TaskCounts> {
  const sums = new Map(
    [...closedCounters].flatMap(([name, counters]) =>
      name === undefined ? [] : [[name, closedCounts(counters)] as const],
    ),
  );
  if (sums.size === 0) return sums;
  for (const feed of feeds.values())
    if (feed.config.solver !== undefined) addFeed(sums.get(feed.config.solver) as TaskCounts, feed);
  // A name may have been used before it was known to be wrong.
  for (const name of sums.keys()) if (offered && !offered.includes(name)) sums.delete(name);
  return sums;
}

const closedCounts = (closedFeedCounts: TaskCounters): TaskCounts => ({
  ...closedFeedCounts,
  queued: 0,
  inFlight: 0,
  waitingRetry: 0,
});

function addCounters(sum: TaskCounts, counters: TaskCounters): void {
  for (const name of Object.keys(counters) as (keyof TaskCounters)[]) sum[name] += counters[name];
}

function addFeed(sum: TaskCounts, feed: Readonly<TaskStream>): void {
  addCounters(sum, feed.counters);
  sum.queued += feed.queued;
  sum.inFlight += feed.inFlight;
  sum.waitingRetry += feed.waitingRetry;
}

/** The status before anything has happened. */
export const INITIAL_STATUS: PoolStatus = /* @__PURE__ */ withText({
  phase: 'new',
  closing: false,
  paused: false,
  pulled: 0,
  enqueued: 0,
  queued: 0,
  inFlight: 0,
  waitingRetry: 0,
  done: 0,
  failed: 0,
  cancelled: 0,
  retried: 0,
  dropped: 0,
  lostWorkers: 0,
  lingering: 0,
  total: undefined,
  rate: 0,
  etaMs: undefined,
  queuedMs: undefined,
  ranMs: undefined,
  workers: [],
  utilization: 0,
});
