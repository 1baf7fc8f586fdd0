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
  takeWhile,
} from 'rxjs';
import type { Dispatcher } from '../dispatch/dispatcher.js';
import type { Observer } from '../dispatch/observers.js';
import { zeroCounters } from '../dispatch/task-stream.js';
import type { TaskCounters } from '../dispatch/types.js';
import { rxjsClock } from '../platform/clocks.js';
import type { Percentiles, Phase, PoolStatus, SolverStatus, WorkerStatus } from '../quorum/status.js';
import type { StreamId, Task } from '../task.js';
import type { PoolParts } from './types.js';

/** Number of buckets for each doubling: a reading is at most 4.5 % too high. */
const STEPS = 16;
const MIN_MS = 0.001;
const BUCKETS = 700;

/** A histogram of durations. Its buckets grow with the duration, so microseconds and hours fit into a few kilobytes. */
export class DurationHistogram {
  private readonly counts = new Float64Array(BUCKETS);
  private count = 0;
  private max = 0;

  record(ms: number, times = 1): void {
    const bucket = ms > MIN_MS ? Math.min(Math.ceil(Math.log2(ms / MIN_MS) * STEPS), BUCKETS - 1) : 0;
    this.counts[bucket] = (this.counts[bucket] as number) + times;
    this.count += times;
    if (ms > this.max) this.max = ms;
  }

  /** Returns undefined if nothing was recorded. */
  read(): Percentiles | undefined {
    if (this.count === 0) return undefined;
    return { p50: this.at(0.5), p90: this.at(0.9), p99: this.at(0.99), max: this.max };
  }

  private at(share: number): number {
    let left = this.count * share;
    const bucket = this.counts.findIndex((count) => {
      left -= count;
      return count > 0 && left <= 1e-9;
    });
    return Math.min(bucket === 0 ? MIN_MS : MIN_MS * 2 ** (bucket / STEPS), this.max);
  }
}

// The measured parts of a pool's status: durations, rate and utilization.

/** Number of tasks that are sampled from a batch. They are evenly spread, and each stands for its neighbours. */
const SAMPLES = 8;

/** Measures how long tasks wait and run. The cost of a batch does not depend on its size. */
export class TaskDurations implements Observer {
  readonly queued: DurationHistogram = new DurationHistogram();
  readonly ran: DurationHistogram = new DurationHistogram();
  private readonly bySolver = new Map<string, TaskDurations>();
  private solvers: ReadonlyMap<StreamId, string> | undefined;

  read(): Pick<PoolStatus, 'waitTime' | 'runTime'> {
    return { waitTime: this.queued.read(), runTime: this.ran.read() };
  }

  /** Returns the durations of one named solver. */
  of(solver: string): TaskDurations {
    if (!this.bySolver.has(solver)) this.bySolver.set(solver, new TaskDurations());
    return this.bySolver.get(solver) as TaskDurations;
  }

  attached(solvers: ReadonlyMap<StreamId, string>): void {
    this.solvers = solvers;
  }

  started(worker: number, tasks: readonly Task[], at: number): void {
    sample(tasks, this.queued, (task) => at - task.queuedAt);
    this.ofTask(tasks[0])?.started(worker, tasks, at);
  }

  done(worker: number, tasks: readonly Task[], times: readonly number[] | number): void {
    if (typeof times === 'number') this.ran.record(times, tasks.length);
    else sample(times, this.ran, (ms) => ms);
    this.ofTask(tasks[0])?.done(worker, tasks, times);
  }

  failed(task: Task, last: { readonly runTime: number }): void {
    this.ran.record(last.runTime);
    this.ofTask(task)?.failed(task, last);
  }

  retried(task: Task, last: { readonly runTime: number }): void {
    this.failed(task, last);
  }

  private ofTask(task: Task | undefined): TaskDurations | undefined {
    const solver = task && this.solvers?.get(task.streamId);
    return solver === undefined ? undefined : this.of(solver);
  }
}

function sample<V>(values: readonly V[], into: DurationHistogram, ms: (value: V) => number): void {
  const step = Math.max(values.length / SAMPLES, 1);
  for (let at = 0; at < values.length; at += step) into.record(ms(values[Math.floor(at)] as V), step);
}

interface Sample {
  readonly at: number;
  readonly settled: number;
  readonly busyTime: ReadonlyMap<number, number>;
}

/** The rate is measured over at least this time, and over at least `MIN_SETTLED` settled tasks. */
const MIN_WINDOW_MS = 3_000;
const MIN_SETTLED = 20;
/** If too few tasks were settled, the rate is measured over a longer time, up to about this. */
const MAX_WINDOW_MS = 30_000;
const SAMPLE_INTERVAL_MS = 250;

/** A status without the values that are computed from earlier ones. */
export type PlainStatus = Omit<PoolStatus, 'rate' | 'remainingTime' | 'workers' | 'utilization' | 'toString'> & {
  readonly workers: readonly Omit<WorkerStatus, 'utilization'>[];
};

/** Computes rates from the statuses that were read. Costs nothing between two reads. */
export class ThroughputMeter {
  private samples: Sample[];
  private readonly concurrency: number;

  constructor(beganAt: number, concurrency: number) {
    this.samples = [{ at: beganAt, settled: 0, busyTime: new Map() }];
    this.concurrency = concurrency;
  }

  read(status: PlainStatus, now: number): PoolStatus {
    const settled = status.done + status.failed + status.cancelled;
    const base = this.base(settled, now);
    const elapsedMs = now - base.at;
    const rate = elapsedMs > 0 ? ((settled - base.settled) * 1000) / elapsedMs : 0;
    this.record(settled, now, status.workers);
    const workers = status.workers.map((worker) => ({ ...worker, utilization: this.share(worker, base, elapsedMs) }));
    const remainingTime = eta(status.total, settled, rate);
    return { ...status, rate, remainingTime, workers, utilization: utilizationOf(workers) };
  }

  private share({ id, state, busyTime }: Omit<WorkerStatus, 'utilization'>, base: Sample, elapsedMs: number): number {
    const runTime = busyTime - (base.busyTime.get(id) ?? 0);
    // The worker runs a task that takes longer than the measured time.
    if (runTime === 0 && state === 'busy') return 1;
    return elapsedMs > 0 ? Math.min(runTime / (elapsedMs * this.concurrency), 1) : 0;
  }

  /** Returns the latest sample that is old enough and has enough settled tasks since; otherwise the oldest one. */
  private base(settled: number, now: number): Sample {
    const isFarEnough = ({ at, settled: then }: Sample): boolean =>
      now - at >= MIN_WINDOW_MS && settled - then >= MIN_SETTLED;
    return this.samples.findLast(isFarEnough) ?? (this.samples[0] as Sample);
  }

  private record(settled: number, now: number, workers: PlainStatus['workers']): void {
    const last = this.samples.at(-1) as Sample;
    if (now - last.at < SAMPLE_INTERVAL_MS) return;
    this.samples.push({ at: now, settled, busyTime: new Map(workers.map(({ id, busyTime }) => [id, busyTime])) });
    const oldest = this.samples.findLastIndex(({ at }) => now - at >= MAX_WINDOW_MS);
    if (oldest > 0) this.samples.splice(0, oldest);
  }
}

function eta(total: number | undefined, settled: number, rate: number): number | undefined {
  if (total === undefined) return undefined;
  if (total <= settled) return 0;
  return rate > 0 ? ((total - settled) * 1000) / rate : undefined;
}

/** Mean share of time that the workers which have not stopped were busy. */
function utilizationOf(workers: PoolStatus['workers']): number {
  const present = workers.filter(({ state }) => state !== 'stopped' && state !== 'lost');
  return present.length === 0 ? 0 : present.reduce((sum, { utilization }) => sum + utilization, 0) / present.length;
}

const SAMPLE_MS = 100;

interface StatusSource {
  readonly phase: Phase;
  /** A failed pool keeps its phase when it stops. */
  readonly hasStopped?: boolean;
  readonly changed$: Observable<void>;
  /** Task durations are measured while this has a subscriber. */
  readonly measuring$: Observable<never>;
  status(): PoolStatus;
}

/** Emits the status on subscription and when the phase changes, and samples other changes. Completes after the final one. */
export function statusStream(pool: StatusSource, clock: SchedulerLike = rxjsClock): Observable<PoolStatus> {
  const samples$ = pool.changed$.pipe(auditTime(SAMPLE_MS, clock));
  // Unlike `startWith`, this subscribes before it emits, so a change that the subscriber causes is not missed.
  const withInitialTick = mergeWith<void, [undefined]>(of(undefined));
  return merge(pool.measuring$, pool.changed$).pipe(
    withInitialTick,
    map(() => (pool.hasStopped ? 'stopped' : pool.phase)),
    distinctUntilChanged(),
    takeWhile((phase) => phase !== 'stopped', true),
    // A failed pool still has workers to stop, but a stopped one must leave no timer behind.
    switchMap((phase) => (phase === 'stopped' ? EMPTY : samples$).pipe(withInitialTick)),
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
  const { total, rate, remainingTime, lostWorkers, workers, utilization } = status;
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
    !isComplete && remainingTime !== undefined && `${timeLeft(remainingTime)} left`,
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

type TaskCounts = Omit<SolverStatus, 'waitTime' | 'runTime'>;

const zeroCounts = (): Record<keyof TaskCounts, number> => ({
  ...zeroCounters(),
  queued: 0,
  inFlight: 0,
  waitingRetry: 0,
});

/** Counts the tasks in each state, over open and closed streams: those of one solver, or all. */
export function countTasks({ closedCounters, streams }: Dispatcher, solver?: string): TaskCounts {
  const sum = zeroCounts();
  const add = (counters: TaskCounters): void => {
    for (const name of Object.keys(counters) as (keyof TaskCounters)[]) sum[name] += counters[name];
  };
  for (const [name, counters] of closedCounters) if (solver === undefined || name === solver) add(counters);
  for (const stream of streams.values()) {
    if (solver !== undefined && stream.config.solver !== solver) continue;
    add(stream.counters);
    sum.queued += stream.queued;
    sum.inFlight += stream.inFlight;
    sum.waitingRetry += stream.waitingRetry;
  }
  return sum;
}

/** Returns the number of tasks so far plus those still to come, or undefined if the size of an open scheduler is unknown. */
export function expectedTotal(
  { dispatcher, streams }: PoolParts,
  { pulled, enqueued }: TaskCounts,
): number | undefined {
  let total = pulled + enqueued;
  for (const { id, phase, config, counters } of dispatcher.streams.values()) {
    if (phase !== 'open' || config.kind === 'calls') continue;
    const announced = streams.total(id);
    if (announced === undefined) return undefined;
    total += Math.max(0, announced - counters.pulled);
  }
  return total;
}

/** Returns the status of each named solver that has been used. */
export function solverStatuses(
  { dispatcher, checkSolver }: PoolParts,
  durations: TaskDurations,
): Pick<PoolStatus, 'solvers'> {
  const entries = [...dispatcher.closedCounters.keys()]
    // A name may have been used before it was known to be wrong.
    .filter((name): name is string => name !== undefined && !checkSolver(name))
    .map((name) => [name, { ...countTasks(dispatcher, name), ...durations.of(name).read() }]);
  return entries.length > 0 ? { solvers: Object.fromEntries(entries) } : {};
}

/** The status before anything has happened. */
export const INITIAL_STATUS: PoolStatus = /* @__PURE__ */ withText({
  phase: 'new',
  closing: false,
  paused: false,
  ...zeroCounts(),
  dropped: 0,
  lostWorkers: 0,
  lingering: 0,
  concurrency: 0,
  total: undefined,
  rate: 0,
  remainingTime: undefined,
  waitTime: undefined,
  runTime: undefined,
  workers: [],
  utilization: 0,
});
