import type { NextObserver, ObservableInput } from 'rxjs';
import type { PoolClosedError } from '../errors/error-classes.js';
import type { Serializer } from '../serialization/serializer.js';
import type { Journal } from './journal.js';
import type { DeadLetter, Outcome } from './outcome.js';
import type { Scheduler } from './scheduler.js';
import type { TransferList } from './transfer-list.js';
import type { WorkerSource } from './worker-source.js';

/**
 * Limits of each worker, in MiB. Node only: Bun and Deno refuse them with an `OptionError`, and browsers ignore them. For
 * worker processes they become flags of V8, which ends a process over its limit with `SIGABRT`.
 */
export interface ResourceLimits {
  /**
   * How much heap a worker may use, not counting garbage. A worker that uses more is lost: it ran out of memory. The
   * pool itself checks this ten times a second, even during a synchronous task, so the worker can use more for a moment.
   * Buffers are outside of the heap and do not count. Default: the limit of the process.
   */
  readonly maxOldGenerationSizeMb?: number | undefined;
  /** Size of the part of the heap for new objects. Default: that of V8. */
  readonly maxYoungGenerationSizeMb?: number | undefined;
  /** Size of the memory for compiled code. Default: that of V8. */
  readonly codeRangeSizeMb?: number | undefined;
  /** Size of the stack in MiB, from 0.5. Default 4. */
  readonly stackSizeMb?: number | undefined;
}

/**
 * When a worker is replaced by a new one: as soon as it reaches one of the limits `maxTasks`, `maxAge`,
 * `maxHeapMb` and `maxRssMb`. If `size` allows several workers, each is replaced up to a fifth before its limits, so
 * that they do not all start anew at the same moment. A limit of memory that a fresh worker exceeds causes a warning.
 *
 * The old worker gets no new tasks, finishes the tasks that it has, runs `teardown` and stops. Then its replacement
 * starts, so `setup` can acquire what `teardown` has released, such as a lock or a port. In the meantime, tasks go to
 * the other workers or wait in the queue.
 *
 * There is one exception, so that an endless task cannot block the pool. With `concurrencyPerWorker` above 1, the replacement
 * waits at most two minutes for the old worker, and then starts as one of at most 16 spare workers.
 */
export interface Recycle {
  /**
   * Maximum number of tasks that a worker runs, a whole number from 1. Every attempt counts, whatever its outcome. With
   * 1, every task gets a worker of its own. Default: no limit.
   */
  readonly maxTasks?: number | undefined;
  /** Maximum age of a worker in milliseconds, above 0, counted from when it was ready. Default: no limit. */
  readonly maxAge?: number | undefined;
  /**
   * Maximum heap in use in MiB (2²⁰ bytes), above 0. Garbage that has not been collected yet counts. The heap is
   * measured when the worker sends results, at most ten times per second. Not in browsers. Default: no limit.
   */
  readonly maxHeapMb?: number | undefined;
  /**
   * Maximum memory of a worker process in MiB, above 0: its resident set size, with buffers and native memory. It is
   * measured like `maxHeapMb`. Only with `isolation: 'process'`, because all threads share the memory of one process.
   * Default: no limit.
   */
  readonly maxRssMb?: number | undefined;
  /**
   * Errors that spoil a worker, each by its `name`, the name of one of its classes, or its `code`, such as
   * `['ExitStatus', 'ERR_DLOPEN_FAILED']`. They also count as a `cause` or among `errors`. A `WebAssembly.RuntimeError`
   * always does; to keep the worker, catch it and throw something else. Default: no others.
   *
   * The task fails as usual. Its worker begins no further task and is replaced, and a failure of its `teardown` is
   * ignored. Tasks that wait in it go to other workers. Tasks that run beside it go on, and run again if they fail,
   * unless they cannot or `maxCrashes` is 1. None of them loses an attempt.
   */
  readonly onErrors?: readonly (string | number)[] | undefined;
}

/**
 * Whether and how failed tasks are retried. Attempts that fail because their worker was lost are not counted here:
 * `SolveOptions.maxCrashes` limits them.
 *
 * A retry prefers a worker on which the task has not failed. It waits for one while other tasks go on, until those
 * workers have finished no task for 2 s plus the time of two average tasks. If the task has failed twice on a worker
 * that is still failing, the 2 s become 10 s for each task that has failed there in a row, up to 5 minutes. The full
 * 5 minutes apply if the other worker runs a task of the same stream. If there is no other worker, the retry does not wait.
 *
 * @typeParam T - task.
 */
export interface Retry<T> {
  /**
   * Maximum number of retries after an error or a timeout: a non-negative integer or `Infinity`. With 3, a task has up
   * to four attempts. Default `Infinity`, as in RxJS.
   */
  readonly count?: number | undefined;
  /**
   * Milliseconds to wait before each retry, from 0, or a function as in RxJS:
   * `(error, retryCount) => timer(100 * 2 ** retryCount)`. `retryCount` starts at 1. Default 0.
   *
   * The function returns a notifier, such as an Observable or a promise:
   * - Its first value starts the retry.
   * - If it errors, or the function throws, the task fails with a `TaskError` whose `cause` is that error.
   * - If it completes without a value, or rethrows `error`, the task fails with the error of its last attempt.
   * - It is unsubscribed when the task is cancelled.
   *
   * The function may also return milliseconds. Anything else errors the stream or rejects the call with an `OptionError`.
   * A waiting task counts as unsettled but occupies no worker.
   */
  readonly delay?: number | ((error: unknown, retryCount: number) => ObservableInput<unknown> | number) | undefined;
  /**
   * Returns whether the task should be retried. `error` is what the solver threw, or a `TaskTimeoutError` after a
   * timeout. Default: always retry.
   */
  readonly shouldRetry?: ((error: unknown, task: T) => boolean) | undefined;
}

/** Limits how fast attempts are handed to workers: at most `limit` of them in any period of `interval` milliseconds. */
export interface Rate {
  /** Maximum number of attempts per period, a whole number from 1. */
  readonly limit: number;
  /** Length of the period in milliseconds, above 0. */
  readonly interval: number;
}

/**
 * Limits for each key, such as a tenant or a domain. They count within one stream, or among the calls of one solver.
 *
 * **Backpressure** Tasks that wait for their key stay in the queue and count against `queueCapacity` or `maxQueue`. They
 * occupy no worker.
 *
 * **Cancellation** A running task that is cancelled or times out counts until its worker has given it up.
 *
 * @example
 * {@includeCode ../../../docs/snippets/guides/tenants.ts}
 */
export interface PerKey {
  /**
   * Maximum number of tasks of one key at a time, a whole number from 1, or `Infinity`. A task counts from when it is
   * handed to a worker until it has its outcome, also while it waits for a retry. Default 1.
   */
  readonly concurrency?: number | undefined;
  /**
   * Limits how fast attempts of one key are handed out, retries included. Works like `PoolOptions.rate`. A key is
   * remembered for `interval` after its last attempt began. Default: no limit.
   */
  readonly rate?: Rate | undefined;
  /**
   * Whether keys take turns, one task each (round-robin), so that a key with many tasks does not hold up the others. Only
   * tasks in the queue take part: for a stream, `queueCapacity` says how many. Cannot be combined with `ordered`. Default
   * false: tasks are handed out in the order in which they came.
   */
  readonly fair?: boolean | undefined;
}

/** Options of a pool. An option that is `undefined` has its default. */
export interface PoolOptions {
  /**
   * Number of workers, a whole number from 1, or a range `{ min, max }`.
   *
   * With a range, `min` workers (from 0) start at once. More are started, up to `max`, while there are more tasks than
   * the running workers can take. A worker above `min` stops after it has been idle for `idleTimeout`.
   *
   * With `size: 1` and the default `concurrencyPerWorker`, tasks run one at a time. A spare worker starts beyond `size` only when
   * the pool would otherwise deadlock, which only tasks that stream their results can cause. A consumer that reads
   * nothing for a second, while another task needs its worker, counts as a deadlock. A spare worker runs `setup` like
   * any other, and stops after `idleTimeout` without work. If 16 spare workers are not enough, the pool warns.
   *
   * Default: one for each processor. That is `os.availableParallelism()`, or the CPU limit of the
   * container, rounded up, if that is lower. In browsers: `navigator.hardwareConcurrency`.
   */
  readonly size?: number | { readonly min: number; readonly max: number } | undefined;
  /**
   * Maximum number of tasks that one worker runs at the same time, a whole number from 1. Values above 1 help only
   * solvers that wait for I/O. Default 1.
   */
  readonly concurrencyPerWorker?: number | undefined;
  /**
   * Number of tasks that a stream pulls ahead of the workers, and of results that may wait for its consumer: a positive
   * integer. `run()` calls are limited by `maxQueue` instead.
   *
   * **Backpressure** Each slot (a task that the workers can run at a time) adds one to both limits, so even a capacity
   * of 1 uses all workers:
   * - At most `queueCapacity + slots` tasks are pulled and unsettled. Child tasks are not limited.
   * - No task starts, and generators pause, while tasks in flight plus unconsumed results reach `queueCapacity + slots`.
   *   Results wait for a downstream stage, for `processResult`, or for their turn with `ordered`. If
   *   `processConcurrency` is higher than `queueCapacity`, it takes its place in this sum.
   *
   * Whatever the capacity, a stream holds about 64 MiB of waiting tasks and 64 MiB of waiting results at most, estimated
   * from recent values. Tasks above 2 kB are pulled only shortly before a worker needs them. The demand of `fromDemand`
   * depends only on the count, so lower the capacity if its tasks are large.
   *
   * Default 1,024. With `onOutcome` or `withPayload`, the default follows the rate of completion, so that a broker's leases
   * do not expire in the queue: the pool holds about half a second of work, and at least one task for each slot.
   *
   * ```marbles
   * A task is taken when there is room for it
   *
   * scheduler  (ab)---c---d---e---f---|
   * worker 1   a======b===c===d===e===f===----
   * pool$      -------A---B---C---D---E---(F|)
   * ```
   */
  readonly queueCapacity?: number | undefined;
  /**
   * Limits how fast the pool hands attempts to workers, for example because the workers call a service with a rate
   * limit. In any period of `interval` milliseconds, at most `limit` attempts are handed out, retries included, across all
   * streams and `run()` calls. An attempt is handed out only when a worker can start it at once. All other tasks wait
   * in the queue. Default: no limit.
   *
   * ```marbles
   * rate: no more than 2 in any 8
   *
   * scheduler  abcd(e|)
   * worker 1   a=---------c=------e=----
   * worker 2   -b=---------d=-----------
   * pool$      --AB---------CD------(E|)
   * ```
   */
  readonly rate?: Rate | undefined;
  /**
   * Milliseconds that a worker may take to start and run `setup`, above 0. After that it has failed, and another worker
   * is tried. Default 30,000. It does not apply while Node is open for a debugger, unless `NODE_ENV` is `production`.
   * If Node's thread pool is too busy to load the file, the worker gets this time again, up to ten times in all.
   *
   * After three failures in a row, the pool warns and starts one worker at a time, with exponential backoff from 0.1 s to
   * 5 s. While no worker can be started, `run()` rejects with a `SpawnError` within 250 ms. Waiting streams and
   * `waitUntilReady()` fail after 5 s. The pool stays open, and recovers when a worker starts.
   *
   * A pool fails permanently only if no worker has been ready yet and the worker file cannot be loaded or, in
   * `workerPool`, `setup` fails.
   */
  readonly startTimeout?: number | undefined;
  /**
   * Milliseconds that a worker may take to abort its tasks and run `teardown` once it was told to stop, above 0. After
   * that it is terminated. A stream that ends early waits as long for its scheduler and for the functions that take its outcomes. Default 5,000.
   *
   * In Node, terminating a thread during a call to a native add-on can abort the process. Such a thread is replaced at
   * once, but terminated only after 30 s, or after `stopTimeout` if that is longer.
   */
  readonly stopTimeout?: number | undefined;
  /** Milliseconds that a worker above `size.min` may be idle, above 0, or `Infinity`. After that it stops. Default 10,000. */
  readonly idleTimeout?: number | undefined;
  /**
   * Milliseconds that a solver has to stop an aborted task, from 0. After that its worker is terminated and replaced.
   *
   * It applies after a `timeout`, and after a cancellation while the cancelled task blocks its worker and other work is
   * waiting, or the pool is stopping in a page without cross-origin isolation.
   * Otherwise a cancelled task has `stopTimeout`, within its own `timeout`.
   *
   * Default: 1,000 after a timeout, and 250 after a cancellation. With `concurrencyPerWorker`, it is 1,000 if a task that has
   * started later may be the one that blocks.
   */
  readonly gracePeriod?: number | undefined;
  /**
   * Whether each worker is a thread or a process. A process costs more memory and a longer start, and everything that
   * is sent to it is copied. In return, whatever happens in it cannot end your application: a crash of a native add-on,
   * a full heap, `process.abort()`. It has its own `process`, so it may call `process.chdir()`. Worker processes end
   * when the process of the pool ends, even if that is killed, and the commands that they have started end with them.
   * Browsers ignore this. Default `thread`.
   */
  readonly isolation?: 'thread' | 'process' | undefined;
  /** When workers are replaced by new ones, for solvers that leak memory. Default: never. */
  readonly recycle?: Recycle | undefined;
  /** Memory limits of each worker thread. Node only. Default: those of the process. */
  readonly resourceLimits?: ResourceLimits | undefined;
  /**
   * Environment variables of the workers, as properties: a `Map` is refused. Node only. Default: a copy of `process.env`. It is
   * taken when the first worker starts.
   */
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
  /**
   * Node command-line options of the workers. An example is `['--import', new URL('./register.mjs', import.meta.url).href]`.
   * Node only: Bun and Deno refuse them with an `OptionError`. Default: the options of the process. If the process has
   * the flag `--permission`, they must repeat it, with all its `--allow-…` flags.
   *
   * A relative path, here or in `NODE_OPTIONS`, is looked for in the folder in which the pool was opened. One
   * that is inherited from the process starts where the process did, even after `process.chdir()`.
   *
   * TypeScript workers need no flags if the program itself runs from TypeScript. Otherwise, use `['--import', 'tsx']`.
   */
  readonly execArgv?: readonly string[] | undefined;
  /**
   * Data for every worker: any value that can be cloned. It is copied when the pool is created. Default: none.
   *
   * It is passed to the `setup` hook. A second copy is the `workerData` of `node:worker_threads`, piscina and tinypool, in
   * threads and processes. Only `setup` receives it if the worker is not given as a URL, or if there is a `serializer`.
   * To share large data among threads without copies, use a `SharedArrayBuffer`.
   */
  readonly workerData?: unknown;
  /**
   * Encodes and decodes values in place of the structured clone, like `new Packr()` of msgpackr. Use it for instances of
   * classes, or for large trees of small objects. The idea is that of `registerSerializer` of threads.js.
   *
   * The worker file names the same one: `exposeSolver(solve, { serializer })`, or the export `serializer` of a plain
   * module. So does `exposeScheduler`. When a worker starts, each side decodes a sample of the other. If one has no
   * serializer, another one, or one that keeps state between values, the pool fails with an `OptionError`. Classes that
   * only one side has registered are not noticed, so import it from one module.
   *
   * It gets each task, result, child task, report and broadcast by itself, and `workerData`. A journal stores with it
   * what JSON cannot hold. It does not get thrown values or the data of `fromThread`. Dead
   * letters have the task as it was given. A buffer that it writes into its bytes is copied, even if it is moved.
   *
   * **Errors** If it throws at a task or a result, on either side, only that task fails, with the error as `cause`.
   * `enqueue`, `reportProgress` and `broadcast` throw at the call. Default: none.
   */
  readonly serializer?: Serializer | undefined;
}

/** Options of `createPool`. */
export interface CreatePoolOptions extends PoolOptions {
  /**
   * Default `timeout` of all calls and streams, in milliseconds above 0: see `SolveOptions.timeout`. They can override
   * it, or switch it off with `Infinity`. Default: no limit.
   */
  readonly timeout?: number | undefined;
  /**
   * Default `retry` of all calls and streams: see `SolveOptions.retry`. Their own option replaces it as a whole, and
   * `retry: 0` switches it off. Default: no retries.
   */
  readonly retry?: number | Retry<unknown> | undefined;
  /**
   * Maximum number of `run()` calls that wait for a worker, a whole number from 0. At most `size × concurrencyPerWorker +
   * maxQueue` calls are unsettled at any time; `run` rejects further ones with a `QueueFullError`. To wait instead, use
   * `await pool.waitForCapacity()` before the call. Streams of tasks do not count: `queueCapacity` limits them. Default: no limit.
   */
  readonly maxQueue?: number | undefined;
  /** Limits for `run()` calls that have a `key`. Streams have an option of their own. Default: one call of a key at a time. */
  readonly perKey?: PerKey | undefined;
}

/**
 * Options of one stream of tasks. An option that is `undefined` has its default.
 *
 * @typeParam T - task.
 * @typeParam R - result.
 * @typeParam P - what `processResult` returns.
 */
export interface SolveOptions<T, R, P = R> {
  /**
   * A function, or an observer such as a `Subject`, that receives each task that failed for good; the stream then
   * continues without it. If the function or `next` returns a promise, it is awaited like that of `processResult`. What
   * it throws errors the stream. Default: none. The first failed task then errors the stream, unless there is `onOutcome`.
   */
  readonly deadLetters?: ((letter: DeadLetter<T>) => unknown) | NextObserver<DeadLetter<T>> | undefined;
  /**
   * Processes each result before it is emitted, for example to save it. The return value is emitted in place of the
   * result; a promise is awaited first. If a task has several results, each of them is processed. What it throws errors
   * the stream. Default: none.
   */
  processResult?(result: R, task: T): P | PromiseLike<P>;
  /**
   * Is called exactly once for each task that was taken from the scheduler, and for each child task: the place to
   * acknowledge a message, give it back or commit an offset. It comes after `processResult` or `deadLetters`, and before
   * the result is emitted. A failed task does not end the stream. What it throws errors the stream. The idea is the
   * acknowledger of Broadway. Beside a `journal` it also hears of tasks that were done before.
   * Default: none.
   *
   * With `ordered`, it is called for one task at a time, in their order, and all tasks behind a cancelled one are
   * cancelled as well. A task may give several results only if there is `processResult`. Its `value` is then `undefined`.
   *
   * **Backpressure** A promise is awaited. Outcomes that wait count against `queueCapacity`.
   *
   * **Cancellation** However the stream ends, even by unsubscribing, the tasks that are left are reported as `cancelled`,
   * also those whose result was not processed. Those that never entered the queue have the `index` -1, and wait for no
   * other call. A cancelled stream waits for these calls at most `stopTimeout`, and then makes the remaining ones at once.
   * Values that still wait inside a stream or an earlier stage of a pipe were not taken: see the guide on schedulers.
   */
  onOutcome?(outcome: Outcome<T, R>): unknown;
  /**
   * Maximum number of calls of `processResult` that run at the same time, a whole number from 1. It applies likewise to
   * `deadLetters`, and to `onOutcome` unless `ordered` is set. Calls start in the order in which the outcomes arrive. Results are emitted as
   * the calls finish, or in task order with `ordered`. Default 1.
   */
  readonly processConcurrency?: number | undefined;
  /**
   * Whether results are emitted in the order of their tasks. Default false: results are emitted as tasks finish.
   *
   * A result that is ready early waits for the results before it and counts against `queueCapacity`. This limits how
   * far the workers run ahead of a slow task; beyond that, the scheduler has to wait. Cannot be combined with
   * `priority`.
   *
   * - If a task has several results, all of them are emitted before those of the next task. If later tasks hold all
   *   workers while an earlier one has to run again, it gets a spare worker. If none can be started, a later
   *   task runs to its end, and its results are buffered beyond `queueCapacity`. If they
   *   exceed 256 MiB, the stream errors.
   * - Failed and cancelled tasks are reported in their turn, too. Only a failure that ends the stream does so at once.
   * - Child tasks come after the tasks that were pulled before their parent was done.
   *
   * ```marbles
   * ordered: in the order of their tasks
   *
   * scheduler  a-b-c-(d|)
   * worker 1   a=========-----------
   * worker 2   --b=c=d==========----
   * pool$      ----------(ABC)--(D|)
   * ```
   */
  readonly ordered?: boolean | undefined;
  /**
   * Returns the key of a task. Tasks with the same key run one at a time, in the order in which they came. The next one
   * starts when the previous one is done, failed or cancelled, after all its retries and the delays between them.
   *
   * A running task that times out or is cancelled is reported at once, but keeps its key until the worker has given it
   * up or was terminated after `gracePeriod` or `stopTimeout`. Only then does its next attempt, or the next task with the
   * same key, start.
   *
   * Keys are compared as in a `Map`, and a key that is not in use takes no memory. The function is called when a task
   * is queued; what it throws errors the stream. Tasks that wait for their key stay in the queue. Default: no keys.
   *
   * ```marbles
   * key: a, b and c one at a time
   *
   * scheduler  abx(c|)
   * worker 1   a======b==c====----
   * worker 2   --x=======---------
   * pool$      -------A--(XB)-(C|)
   * ```
   */
  key?(task: T): unknown;
  /** How many tasks of one `key` run at a time, how fast, and whether keys take turns. Needs `key`. Default: one at a time. */
  readonly perKey?: PerKey | undefined;
  /**
   * Returns the priority of a task, a finite number. Tasks with a higher priority run first. One level is worth one
   * second of waiting: a task that has waited n seconds longer runs before a newer task that is n levels higher, so no
   * task starves.
   *
   * The function is called when a task is queued; what it throws errors the stream. Only tasks in the queue are sorted.
   * Default: all tasks have the same priority.
   */
  priority?(task: T): number;
  /**
   * Returns the objects of a task that are moved to the worker instead of being copied. Do not use them
   * afterwards. Moving is a wish: buffers below 128 KiB are copied, and worker processes get copies. A task that
   * has moved something has one attempt, whatever `retry` and `maxCrashes` say. It is called once, when the task is
   * queued. If it throws, the stream ends with that error. Default: all is copied.
   */
  transferList?(task: T): TransferList;
  /**
   * Maximum running time of one attempt in milliseconds, above 0. The time in the queue does not count.
   * `Infinity` means no limit. Default: the `timeout` of the pool, if it has one.
   * It does not apply while Node is open for a debugger, unless `NODE_ENV` is `production`.
   *
   * When the time has passed, the attempt fails with a `TaskTimeoutError`, and `context.signal` is aborted. If the
   * solver does not give up within `PoolOptions.gracePeriod`, its worker is terminated and replaced, even if the solver
   * blocks its thread. Other tasks in that worker are run again, which does not count as an attempt.
   *
   * If memory can be shared with the workers, the time that a task with several results waits for its consumer does not
   * count.
   *
   * A function returns the limit of each task, child tasks included, or `undefined` for the default. It is called once, when the
   * task is queued. If it throws or returns anything else, the stream errors.
   */
  readonly timeout?: number | { limit(task: T): number | undefined }['limit'] | undefined;
  /**
   * Receives what running tasks pass to `TaskContext.reportProgress`, with the task. What it throws errors the stream. Default:
   * reports are dropped.
   */
  onProgress?(value: unknown, task: T): void;
  /**
   * Called if a graceful shutdown has cut the stream short: after its last result, and before it ends. `reason` has the
   * task counts, and lists the cancelled tasks in `cancelledTasks`. Default: a warning, unless you called `drain()` and no task
   * was cancelled.
   *
   * An Observable then completes, so that operators such as `bufferCount` flush. If partial results are useless, throw
   * `reason`: what this function throws errors the stream.
   * Without this option, a `for await` loop over the results throws `reason` in place of the warning.
   */
  onInterrupted?(reason: PoolClosedError): void;
  /**
   * Whether and how failed tasks are retried. A whole number from 0 counts retries, as in `retry(3)` of RxJS: 3 is short
   * for `{ count: 3 }`, and 0 means none. What `shouldRetry` throws errors the stream. A `RetryAfterError` does not
   * count, and needs no `retry`. Default: the `retry` of the pool, if it has one.
   *
   * ```marbles
   * retry: b fails twice, and waits without a worker
   *
   * scheduler  a-b-(c|)
   * worker 1   a=b=(!c)==b=!-----b=----
   * pool$      --A-------C---------(B|)
   * ```
   */
  readonly retry?: number | Retry<T> | undefined;
  /** Cancels this stream when it is aborted. The stream then errors with the reason of the signal. Default: none. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Number of workers that may be lost while they run the same task, a whole number from 1. After that the task fails
   * with a `WorkerLostError`; until then it is run again, alone in its worker. With 1, it is not run again. Default 3.
   *
   * If a task that streams its results runs again, the new attempt skips as many results as were already delivered. If
   * the solver does not produce the same results each time, set `maxCrashes: 1` and no `retry`.
   */
  readonly maxCrashes?: number | undefined;
  /**
   * Keeps the outcome of each task, so that the work goes on where it was after the process was killed. Give
   * `fileJournal(path)` of `rearguard/journal`. Save results in `processResult`, `mapAsync` or a loop: one that is saved
   * in `concatMap`, for example, can be lost when the process is killed. Default: nothing is kept.
   */
  readonly journal?: Journal<NoInfer<T>> | undefined;
}

/** Options of `workerPool`: where the tasks come from, what solves them, and how. */
export interface WorkerPoolOptions<T, R, P = R> extends PoolOptions, SolveOptions<T, R, P> {
  /**
   * Where the tasks come from: an iterable, an async iterable, a web or Node stream, an Observable, `fromDemand(…)`,
   * `fromThread(…)`, or a function that makes one of these for each run.
   */
  readonly scheduler: Scheduler<T>;
  /**
   * The URL of a worker file; those that call `expose` of threads.js run as they are, and in Node so do plain modules.
   * Others call `exposeSolver`. For factories, and for solvers without a thread, see `WorkerSource`.
   */
  readonly worker: WorkerSource<T, R>;
}

/**
 * Options of one task.
 *
 * @typeParam T - task.
 */
export interface TaskOptions<T = unknown> {
  /** Cancels the task when it is aborted: `run` rejects with the reason of the signal. Default: none. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Objects of the task that are moved to the worker instead of being copied. Buffers below 128 KiB are copied all the
   * same. A task that has moved something has one attempt: see `SolveOptions.transferList`. Default: all is copied.
   */
  readonly transferList?: TransferList | undefined;
  /**
   * Maximum running time of an attempt in milliseconds, above 0. After that it fails with a `TaskTimeoutError`. The
   * time in the queue does not count. Works like `SolveOptions.timeout`. `Infinity` means no limit.
   * Default: the `timeout` of the pool.
   */
  readonly timeout?: number | undefined;
  /**
   * Whether and how the task is retried if it fails. `run` rejects with the error of the last attempt, or with what
   * `shouldRetry` throws. Works like `SolveOptions.retry`: 3 means three retries, so four attempts. Default: the
   * `retry` of the pool.
   */
  readonly retry?: number | Retry<T> | undefined;
  /**
   * Number of workers that may be lost while they run the task or one of its child tasks, a whole number from 1. Works
   * like `SolveOptions.maxCrashes`: with 1, the task is not run again after a loss. Default 3.
   */
  readonly maxCrashes?: number | undefined;
  /**
   * Calls of one solver with the same key start in order, within the limits of `CreatePoolOptions.perKey`: by default one at
   * a time. Any value but a function, compared as in a `Map`. Tasks of streams and child tasks do not count. Default: no limit.
   */
  readonly key?: unknown;
  /**
   * Of the waiting calls of a solver, those with a higher priority, a finite number, run first. One level is worth one
   * second of waiting, as with `SolveOptions.priority`. Calls with the same `key` keep their order. Default 0.
   */
  readonly priority?: number | undefined;
  /**
   * Milliseconds from the call within which the task should start, above 0. If it is in the queue after that, it is
   * dropped, and `run` rejects with a `DOMException` named `TimeoutError`. Running tasks and retries are not affected.
   * It is checked every 25 ms. Default: no limit.
   */
  readonly queueTimeout?: number | undefined;
  /**
   * Receives what the task passes to `TaskContext.reportProgress`. If it throws, the call is cancelled with that error.
   * Default: reports are dropped.
   */
  readonly onProgress?: { receive(value: unknown): void }['receive'] | undefined;
}

/** Options of `Pool.close` and `PoolObservable.drain`. */
export interface CloseOptions {
  /**
   * What happens to tasks that were accepted but have not started:
   * - `finish`: they are solved as well.
   * - `cancel`: they are cancelled. Their calls reject with `PoolClosedError`, and their streams report them to
   *   `onInterrupted`.
   *
   * Default `finish`.
   */
  readonly waiting?: 'cancel' | 'finish' | undefined;
}
