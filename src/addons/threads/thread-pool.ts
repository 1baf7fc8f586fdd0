import { Subject } from 'rxjs';
import { Observable } from 'threads/observable';
import { captureContext, warn } from '#platform';
import { ArrayQueue } from '../../base/collections/array-queue.js';
import { PoolClosedError, QueueFullError, SpawnError } from '../../base/errors/error-classes.js';
import { queueMicrotask } from '../../base/interop/real-timers.js';
import { wallClock } from '../../platform/clocks.js';
import { callable } from '../../platform/option-rules.js';
import type { LinkEvents, Loss } from '../../pool/extension.js';
import { Supervisor } from '../../pool/internals.js';
import type { PoolEvent, QueuedTask } from './pool-types.js';
import { SpawnedLink } from './spawned-link.js';

/** Time in which a function may still settle its task after its worker was lost. */
const GRACE_MS = 1_000;

/** The timeout message of `spawn`. Retrying after it would take just as long again. */
const NO_INIT = 'Timeout: Did not receive an init message';

interface Settings {
  readonly size: number;
  readonly concurrency: number;
  readonly maxQueuedJobs: number;
  readonly name: string | undefined;
}

/** A task that has not settled. */
interface Job<W> {
  readonly task: QueuedTask<W, unknown>;
  readonly inContext: ReturnType<typeof captureContext>;
  resolve(value: unknown): void;
  reject(error: unknown): void;
  workerID: number;
  graceTimer?: ReturnType<typeof setTimeout>;
}

/** A call of `completed`, `settled` or `terminate` that waits until no task is left. */
interface Waiter {
  failed(error: Error): void;
  idle(): void;
  reject(error: unknown): void;
}

const noWorkersError = ({ reason, cause }: Loss): SpawnError =>
  new SpawnError(`no worker can be started: the last one ${reason}`, { cause });

const ignore = (): void => undefined;

/**
 * Implements the threads.js `Pool` interface on top of a supervisor, which starts and replaces the workers.
 *
 * The regular dispatcher is not used, because it prefetches and retries tasks, whereas these tasks are functions that
 * stay on this thread and run once.
 */
export class ThreadPool<W> {
  private nextId = 1;
  private isInitialized = false;
  private isClosing = false;
  /** Number of starts that `spawn` has timed out. Undefined once a worker has been ready. */
  private timeouts: number | undefined = 0;
  /** Set if no worker could ever be started. */
  private failure: { readonly error: unknown } | undefined;
  private ended: Promise<unknown> | undefined;
  /** All jobs that have not settled. */
  private readonly jobs = new Set<Job<W>>();
  /** The jobs that have not begun, in order. It may hold cancelled ones. */
  private readonly backlog = new ArrayQueue<Job<W>>();
  /** The jobs of the backlog that can be cancelled. */
  private readonly waiting = new Set<Job<W>>();
  /** The jobs that hold one of the `size × concurrency` slots, and start as soon as a worker is ready. */
  private readonly due = new ArrayQueue<Job<W>>();
  private usedSlots = 0;
  private readonly waiters = new Set<Waiter>();
  /** The workers, indexed by `workerID - 1`. */
  private readonly links: SpawnedLink<W>[] = [];
  /** Lost workers that are not gone yet. */
  private readonly exiting = new Set<unknown>();
  private readonly events$ = new Subject<PoolEvent<W>>();
  private readonly observable = new Observable<PoolEvent<W>>((observer) => {
    const subscription = this.events$.subscribe(observer);
    return () => subscription.unsubscribe();
  });
  private readonly settings: Settings;
  private readonly supervisor: Supervisor;

  constructor(spawnWorker: () => PromiseLike<W>, settings: Settings) {
    this.settings = settings;
    const inContext = captureContext();
    this.supervisor = new Supervisor({
      size: { min: settings.size, max: settings.size },
      concurrencyPerWorker: settings.concurrency,
      idleTimeout: Number.POSITIVE_INFINITY,
      // These workers have no teardown to wait for.
      stopTimeout: 0,
      recycle: {},
      open: (id, events) => inContext(() => this.open(id, events, spawnWorker)),
      clock: wallClock,
      backgroundClock: wallClock,
      timeoutClock: wallClock,
      seed: Math.random(),
      isOneOff: false,
      warn,
    });
    this.supervisor.events$.subscribe((event) => {
      if (event.type === 'exit' && event.loss) this.lost(event.worker.id, event.loss);
      if (event.type !== 'ready') return;
      this.timeouts = undefined;
      this.workersChanged();
    });
    this.supervisor.breaker.outage$.subscribe((outage) => outage && this.failBacklog(outage.loss));
    this.supervisor.breaker.fatal$.subscribe((loss) => this.fail(loss.cause ?? noWorkersError(loss)));
    this.supervisor.start();
    // threads.js throws here if the file is missing, and programs rely on that.
    if (!this.links.every(({ thrown }) => thrown)) return;
    this.supervisor.stop();
    throw this.links[0]?.thrown?.error;
  }

  queue<R>(run: (thread: W) => PromiseLike<R> | R): QueuedTask<W, R> {
    const { maxQueuedJobs } = this.settings;
    // The message matches that of threads.js, because programs may test for it.
    if (this.isClosing) throw new PoolClosedError('Cannot schedule pool tasks after terminate() has been called.');
    if (this.failure) throw this.failure.error;
    callable()(run, 'task');
    if (this.waiting.size >= maxQueuedJobs && !this.hasFreeSlot) {
      const message = `Maximum number of pool tasks queued. Refusing to queue another one.\nmaxQueuedJobs is ${maxQueuedJobs}.`;
      throw new QueueFullError(maxQueuedJobs, message);
    }
    let settle!: Pick<Job<W>, 'resolve' | 'reject'>;
    const result = new Promise<R>((resolve, reject) => {
      settle = { resolve, reject };
    });
    // The error may be taken from `completed` or `settled` instead.
    result.catch(ignore);
    // biome-ignore lint/suspicious/noThenProperty: a task can be awaited
    const task = { id: this.nextId++, run, cancel: () => this.cancel(job), then: result.then.bind(result) };
    const job: Job<W> = { task, inContext: captureContext(), workerID: 0, ...settle };
    this.jobs.add(job);
    this.backlog.push(job);
    this.waiting.add(job);
    this.events$.next({ type: 'taskQueued', taskID: task.id });
    this.advance();
    return task;
  }

  completed(allowResolvingImmediately = false): Promise<void> {
    return new Promise((resolve, reject) =>
      this.wait({ failed: reject, idle: resolve, reject }, allowResolvingImmediately),
    );
  }

  settled(allowResolvingImmediately = false): Promise<Error[]> {
    const errors: Error[] = [];
    return new Promise((resolve, reject) =>
      this.wait(
        { failed: (error) => errors.push(error), idle: () => resolve(errors), reject },
        allowResolvingImmediately,
      ),
    );
  }

  events(): Observable<PoolEvent<W>> {
    return this.observable;
  }

  async terminate(force = false): Promise<void> {
    this.isClosing = true;
    const errors = force || this.jobs.size === 0 ? [] : await this.settled().catch((error) => [error]);
    // Errors caused by a forced termination are expected.
    const hasFailed = errors.length > 0 && !this.ended;
    if (!this.ended) this.end();
    await this.ended;
    if (hasFailed) throw errors[0];
  }

  private get hasFreeSlot(): boolean {
    return this.usedSlots < this.settings.size * this.settings.concurrency;
  }

  private open(id: number, events: LinkEvents, spawnWorker: () => PromiseLike<W>): SpawnedLink<W> {
    const { links, settings } = this;
    const free = links.findIndex(({ phase }) => phase === 'gone');
    const index = free < 0 ? links.length : free;
    const name = `worker ${index + 1}${settings.name === undefined ? '' : ` of the pool ${settings.name}`}`;
    links[index] = new SpawnedLink(id, name, events, spawnWorker);
    return links[index];
  }

  private workersChanged(): void {
    if (!this.isInitialized && this.supervisor.isReady) {
      this.isInitialized = true;
      this.events$.next({ type: 'initialized', size: this.settings.size });
    }
    this.advance();
  }

  /** Assigns free slots to waiting jobs. They start asynchronously, so that `queue` returns first. */
  private advance(): void {
    while (this.backlog.size > 0 && this.hasFreeSlot) {
      const job = this.backlog.take();
      if (!this.waiting.delete(job)) continue;
      this.usedSlots++;
      this.due.push(job);
    }
    if (this.due.size > 0) queueMicrotask(() => this.startDueTasks());
  }

  private startDueTasks(): void {
    while (this.due.size > 0) {
      let best: SpawnedLink<W> | undefined;
      for (const link of this.links)
        if (link.phase === 'ready' && link.tasks.size < (best?.tasks.size ?? this.settings.concurrency)) best = link;
      if (!best) return;
      this.begin(this.due.take(), best);
    }
  }

  private begin(job: Job<W>, link: SpawnedLink<W>): void {
    const { id, run } = job.task;
    job.workerID = this.links.indexOf(link) + 1;
    const none = { attempts: undefined, timed: false, credit: 0 };
    this.supervisor.send(link.id, { type: 'tasks', first: id, ids: id, values: [job], ...none });
    this.events$.next({ type: 'taskStart', taskID: id, workerID: job.workerID });
    // A listener may have terminated the pool.
    if (!this.jobs.has(job)) return;
    const end = (outcome: { value: unknown } | { error: unknown }): void => {
      this.settle(job, outcome);
      if (link.answer(job)) this.usedSlots--;
      this.afterJobEnded();
    };
    new Promise((resolve) => resolve(job.inContext(() => run(link.thread)))).then(
      (value) => this.jobs.has(job) && end({ value }),
      (error) => this.jobs.has(job) && end({ error }),
    );
  }

  private settle(job: Job<W>, outcome: { value: unknown } | { error: unknown }): void {
    if (!this.jobs.delete(job)) return;
    clearTimeout(job.graceTimer);
    const ids = { taskID: job.task.id, workerID: job.workerID };
    if ('value' in outcome) {
      job.resolve(outcome.value);
      return this.events$.next({ type: 'taskCompleted', returnValue: outcome.value, ...ids });
    }
    const error = outcome.error as Error;
    job.reject(error);
    for (const waiter of this.waiters) waiter.failed(error);
    this.events$.next({ type: 'taskFailed', error, ...ids });
  }

  /** Called after a job has ended. */
  private afterJobEnded(): void {
    if (this.waiting.size === 0 && !this.isClosing) this.events$.next({ type: 'taskQueueDrained' });
    this.advance();
    this.notifyIfIdle();
  }

  private cancel(job: Job<W>): void {
    if (!this.waiting.delete(job)) return;
    this.jobs.delete(job);
    if (this.waiting.size === 0) this.backlog.clear();
    job.reject(new DOMException(`task ${job.task.id} was cancelled`, 'AbortError'));
    this.events$.next({ type: 'taskCanceled', taskID: job.task.id });
    this.notifyIfIdle();
  }

  /** Frees the slots of a lost worker immediately, because its functions may queue new tasks and await them. */
  private lost(id: number, { cause }: Loss): void {
    const { tasks, error, gone } = this.links.find((link) => link.id === id) as SpawnedLink<W>;
    this.exiting.add(gone);
    void gone?.then(() => this.exiting.delete(gone));
    this.usedSlots -= tasks.size;
    for (const job of tasks.keys() as Iterable<Job<W>>) {
      // A listener of its last event may have ended the worker.
      if (!this.jobs.has(job)) continue;
      job.graceTimer = setTimeout(() => {
        this.settle(job, { error });
        this.afterJobEnded();
      }, GRACE_MS);
    }
    const isTimeout = cause instanceof Error && cause.message.startsWith(NO_INIT);
    if (!isTimeout || this.timeouts === undefined || ++this.timeouts < this.settings.size) return this.workersChanged();
    this.supervisor.stop();
    this.fail(cause);
  }

  /** Fails the jobs that have not begun. The supervisor keeps trying, and later jobs wait for its next try. */
  private failBacklog(loss: Loss): void {
    const error = noWorkersError(loss);
    const jobs = [...this.due.takeUpTo(this.due.size), ...this.waiting];
    this.usedSlots -= jobs.length - this.waiting.size;
    this.waiting.clear();
    this.backlog.clear();
    for (const job of jobs) this.settle(job, { error });
    if (jobs.length > 0) this.afterJobEnded();
  }

  private fail(error: unknown): void {
    this.failure = { error };
    for (const waiter of this.waiters) waiter.reject(error);
    this.rejectAll(error as Error);
    this.events$.error(error);
  }

  private end(): void {
    const remainingQueue = [...this.waiting].map(({ task }) => task);
    this.rejectAll(new PoolClosedError('Pool has been terminated before task was run.'));
    this.supervisor.stop();
    this.ended = Promise.all([...this.exiting, ...this.links.map(({ gone }) => gone)]);
    this.events$.next({ type: 'terminated', remainingQueue });
    this.events$.complete();
  }

  private rejectAll(error: Error): void {
    for (const job of this.jobs) {
      clearTimeout(job.graceTimer);
      job.reject(error);
      for (const waiter of this.waiters) waiter.failed(error);
    }
    for (const each of [this.jobs, this.waiting, this.backlog, this.due]) each.clear();
    this.notifyIfIdle();
  }

  private wait(waiter: Waiter, canResolveImmediately: boolean): void {
    if (this.failure) waiter.reject(this.failure.error);
    else if (this.jobs.size === 0 && (canResolveImmediately || this.isClosing)) waiter.idle();
    else this.waiters.add(waiter);
  }

  private notifyIfIdle(): void {
    if (this.jobs.size > 0) return;
    for (const waiter of this.waiters) waiter.idle();
    this.waiters.clear();
  }
}
