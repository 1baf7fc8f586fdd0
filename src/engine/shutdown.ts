// The state of a pool on its way from open to stopped. `topology.ts` has the conditions for its completion.
//
//   open ─► finishing ─► closing ─► stopped      (either of the middle steps may be skipped)
//
// | Method      | Situation                    | Accepted tasks          | Workers                       | Step      |
// |-------------|------------------------------|-------------------------|-------------------------------|-----------|
// | `finish`    | The only scheduler has ended | Run                     | Stop after the tasks          | finishing |
// | `close`     | A graceful shutdown          | Run, or as requested    | Stop after the tasks          | closing   |
// | `abort`     | A run fails or is abandoned  | Cancelled               | Stop within `stopTimeout`     | closing   |
// | `terminate` | The user will not wait       | Cancelled               | If busy, have `gracePeriod`   | closing   |
// | `fail`      | The pool cannot go on        | Cancelled               | Stay until the pool is closed | unchanged |

import {
  AsyncSubject,
  audit,
  BehaviorSubject,
  distinctUntilChanged,
  EMPTY,
  filter,
  map,
  merge,
  type Observable,
  Subject,
  startWith,
  switchMap,
  take,
  tap,
  timer,
} from 'rxjs';
import { DEVELOPMENT } from '#development';
import { warn } from '#platform';
import { SERVER } from '#server';
import { encodeReason } from '../base/protocol/errors.js';
import type { EarlyEnd } from '../base/protocol/frames.js';
import { PoolClosedError, TeardownError, UnhandledRejectionError, withFramesOfCause } from '../errors.js';
import { countTasks, describeLongest } from '../monitoring/status.js';
import { CANCEL_GRACE_MS } from '../options/rules.js';
import type { Phase } from '../pool-listener.js';
import type { EngineWithStreams } from '../streams/active-streams.js';
import type { WorkerId } from '../task.js';
import { describeThrown } from '../utils/describe.js';
import type { Ending } from '../utils/ending.js';
import { MAX_DELAY_MS } from '../utils/timers.js';
import type { Calls } from './calls.js';

/** Waits that `stopTimeout` limits get this much longer to end, so that they do not count as a stall. */
const STALL_MARGIN_MS = 500;
const MAX_LISTED_STREAMS = 5;

/** The ways in which a pool ends: its input runs out, it is closed, it is terminated, or it fails. */
export class Shutdown {
  /** Emits the `deferredError`, if there is one, and completes when all workers and schedulers have stopped. */
  readonly stopped$: AsyncSubject<Ending> = new AsyncSubject();
  /** Emits the worker of each error that could be the `deferredError`, and not only of the first. */
  readonly workerErrors$: Subject<WorkerId> = new Subject();
  readonly state$: BehaviorSubject<ShutdownState> = new BehaviorSubject<ShutdownState>({
    step: 'open',
    closeRequest: undefined,
    cancellation: undefined,
    failure: undefined,
    deferredError: undefined,
  });
  /** Emits each phase once the components have acted on it, for example after a failure has cancelled the tasks. */
  readonly phase$: Observable<Phase> = this.state$.pipe(
    map(phaseOf),
    distinctUntilChanged(),
    audit(() => this.engine.changed$),
  );
  /** The latest value of `state$`. A plain field, because every call reads it. */
  state: ShutdownState = this.state$.value;
  private readonly engine: ShutdownEngine;
  private readonly completion$: Observable<never>;

  constructor(engine: ShutdownEngine, completion$: Observable<never>) {
    this.engine = engine;
    this.completion$ = completion$;
    if (DEVELOPMENT) warnOfStall(this.state$, engine);
  }

  get phase(): Phase {
    return phaseOf(this.state);
  }

  get isOpen(): boolean {
    return this.state.step === 'open';
  }

  /** Returns the error for new work, or undefined while the pool accepts it. */
  rejection(): Ending {
    const { step, failure, cancellation } = this.state;
    // A failed pool returns its failure. A healthy, open pool also returns here, with `failure` being undefined.
    if (failure || (step === 'open' && !cancellation)) return failure;
    return { error: new PoolClosedError('the pool is closed: it no longer accepts tasks') };
  }

  /** Lets the pool stop when its tasks are done, because no more will arrive. */
  finish(): void {
    if (this.isOpen) this.endInput('finishing');
  }

  /**
   * Starts a graceful shutdown. A later call can tighten it, by cancelling the waiting tasks or the running ones too.
   */
  close(request?: EarlyEnd): void {
    const { streams, dispatcher, workers } = this.engine;
    // The first request is kept, unless a later one cancels tasks.
    if (request?.cancels || !this.state.closeRequest) this.update({ closeRequest: request });
    this.endInput('closing');
    // `endInput` tells the streams only if the pool was still open. But they have to report every task that a request
    // cancels, and after a signal, that includes the tasks that fail.
    for (const { input } of streams.all) {
      // A stream that is already stopping reports those, and a further request would turn its quiet end into an error.
      if (request?.cancels || (request?.by === 'signal' && !input.isStopping)) input.drain(request);
    }
    if (request?.cancels) dispatcher.cancelUnstarted(request.cause);
    // When the default deadline of `drainOnSignals` has passed, the running tasks are cancelled too. The workers are
    // told to stop, and those that are still busy after `gracePeriod` are terminated.
    if (SERVER && request?.cancels === 'all') {
      dispatcher.cancelRunning(request.cause);
      workers.stop();
      this.limitGracePeriod();
    }
    // A paused pool would never finish its tasks.
    dispatcher.setPaused(false);
  }

  /** Cancels all tasks and stops the workers, which have `stopTimeout` to end their tasks and tear down. */
  abort(reason: unknown): void {
    const { streams, workers } = this.engine;
    // Downstream stages must first learn that the coming error is a cancellation, so that they drop their work.
    for (const { output } of streams.all) output.markAborted(reason);
    this.cancelAll(reason);
    // Cancelling leaves the pool open. `close` begins the wait for its completion, which leads to `stopped$`.
    this.close();
    workers.stop(encodeReason(reason));
  }

  /** Like `abort`, but tasks and `setup` have only `gracePeriod`. With `force`, all workers are terminated at once. */
  terminate(reason: unknown, force = false): void {
    this.abort(reason);
    if (SERVER && force) this.engine.workers.terminate();
    else this.limitGracePeriod();
  }

  /** Cancels all tasks with this error, and rejects new ones with it. Only the first failure counts. */
  fail(error: unknown): void {
    if (this.state.failure) return;
    this.update({ failure: { error } });
    this.cancelAll(error);
    this.engine.changed();
  }

  recordTeardownError(id: WorkerId, problem: string, cause?: unknown): void {
    this.defer(
      id,
      'REARGUARD_TEARDOWN_FAILED',
      withFramesOfCause(new TeardownError(`worker ${id} ${problem}`, { cause })),
    );
  }

  /** Records that a worker has crashed with an unhandled rejection or file error, with which no task has failed. */
  recordRejection(id: WorkerId, cause: unknown): void {
    const message =
      `worker ${id} had an unhandled rejection or file error (${describeThrown(cause)}), so a finished task may have ` +
      'left work undone: look for a missing await';
    this.defer(id, 'REARGUARD_WORKER_CRASHED', withFramesOfCause(new UnhandledRejectionError(message, { cause })));
  }

  /** Keeps the first error of a worker for the end of the pool. An open pool may never end, so it also warns. */
  private defer(id: WorkerId, warningCode: string, error: Error): void {
    if (SERVER) this.workerErrors$.next(id);
    if (this.state.deferredError) return;
    if (DEVELOPMENT && this.isOpen) {
      warn(
        warningCode,
        `The pool keeps running, but will report an error when it ends. Fix the cause: ${error.message}`,
      );
    }
    this.update({ deferredError: { error } });
  }

  /** Terminates the workers that are still starting or have a task after `gracePeriod`. */
  private limitGracePeriod(): void {
    const deadline = this.engine.workers.terminateBusyAfter(this.engine.options.gracePeriod ?? CANCEL_GRACE_MS);
    this.stopped$.subscribe(() => deadline.unsubscribe());
  }

  /** Ends every stream and rejects every call with `reason`. */
  private cancelAll(reason: unknown): void {
    this.update({ cancellation: { error: reason } });
    for (const { output } of this.engine.streams.all) output.cancel(reason);
    this.engine.calls.cancel(reason);
  }

  /** Moves to `step`. The first call also ends the input of streams and calls, and begins to wait for completion. */
  private endInput(step: 'finishing' | 'closing'): void {
    const wasOpen = this.isOpen;
    this.update({ step });
    if (!wasOpen) return;
    const { streams, calls } = this.engine;
    const { closeRequest } = this.state;
    // A requested graceful shutdown has to end the input of the open streams. Without a request, there is no input
    // left: the pool's only scheduler or stream has ended, or `abort` has ended all streams.
    if (closeRequest) {
      for (const { input } of streams.all) input.drain(closeRequest);
    }
    calls.endInput();
    this.completion$.subscribe({ complete: () => this.complete() });
  }

  private complete(): void {
    this.update({ step: 'stopped' });
    this.engine.changed();
    this.stopped$.next(this.state.deferredError);
    this.stopped$.complete();
  }

  private update(change: Partial<ShutdownState>): void {
    if (this.state.step === 'stopped') return;
    this.state = { ...this.state, ...change };
    this.state$.next(this.state);
  }
}

/** What a shutdown uses of the `PoolEngine`. */
export interface ShutdownEngine extends EngineWithStreams {
  readonly calls: Calls;
}

interface ShutdownState {
  /**
   * Only moves forward. `finishing` means that the pool's only scheduler has ended; unlike a pool that is `closing`, it
   * can still be paused.
   */
  readonly step: 'open' | 'finishing' | 'closing' | 'stopped';
  /** Why the pool was closed before its streams had ended. */
  readonly closeRequest: EarlyEnd | undefined;
  /** Why all tasks were cancelled. */
  readonly cancellation: Ending;
  /** Why the pool has failed. */
  readonly failure: Ending;
  /** The first error of a worker that no task has failed with: a failed cleanup, or one of `recordRejection`. */
  readonly deferredError: Ending;
}

function phaseOf({ step, failure, deferredError }: ShutdownState): Phase {
  if (failure) return 'failed';
  if (step === 'stopped') return deferredError ? 'failed' : 'stopped';
  return step === 'open' ? 'running' : 'draining';
}

/** Warns once if a pool that was told to close still has an open input after `stopTimeout`, or makes no progress. */
function warnOfStall(state$: Observable<ShutdownState>, engine: ShutdownEngine): void {
  const limit = Math.min(engine.options.stopTimeout + STALL_MARGIN_MS, MAX_DELAY_MS);
  // An endless input keeps the pool making progress, so it needs a timer that changes do not restart.
  const openInput$ = timer(limit, engine.clock).pipe(
    filter(() => engine.streams.all.some(({ input }) => input.awaitsUpstream)),
    tap(() =>
      warn(
        'REARGUARD_INPUT_STILL_OPEN',
        `The pool cannot close yet, because its input is still open after ${engine.options.stopTimeout} ms. ` +
          `It is waiting for ${awaitedBy(engine)}. If your pipe is only slow, ignore this. If it has an endless ` +
          'Observable, for example inside mergeMap, end that with takeUntil, ' +
          "or close the pool with { waiting: 'cancel' }.",
      ),
    ),
  );
  const stalled$ = engine.changed$.pipe(
    startWith(undefined),
    switchMap(() => timer(limit, engine.clock)),
    tap(() =>
      warn(
        'REARGUARD_SLOW_CLOSE',
        `The pool is closing, but has made no progress for ${limit} ms, and may hang. It is waiting for ` +
          `${awaitedBy(engine)}. If that is only slow, ignore this. To stop waiting and cancel the remaining work, ` +
          'call terminate(). If that work awaits close(), remove the await, because each waits for the other.',
      ),
    ),
  );
  state$
    .pipe(
      switchMap(({ step, closeRequest, cancellation }) =>
        // Only a requested graceful shutdown is watched. After a cancellation, timeouts limit the wait.
        step === 'closing' && closeRequest && !cancellation ? merge(openInput$, stalled$) : EMPTY,
      ),
      take(1),
    )
    .subscribe();
}

/** Lists what a closing pool waits for, for a warning. If nothing else is found, its tasks wait for a worker. */
function awaitedBy({ dispatcher, workers, streams }: ShutdownEngine): string {
  const { inFlight, waitingRetry } = countTasks(dispatcher);
  const ofStreams = streams.all.flatMap(({ awaited: awaitedByStream }) => awaitedByStream ?? []);
  const starting = workers.status().filter(({ state }) => state === 'starting').length;
  const longest = describeLongest(workers.all.flatMap(({ id }) => dispatcher.runningOn(id) ?? []));
  const awaited = [
    ...ofStreams.slice(0, MAX_LISTED_STREAMS),
    ofStreams.length > MAX_LISTED_STREAMS && `${ofStreams.length - MAX_LISTED_STREAMS} more jobs`,
    inFlight > 0 && `tasks in workers (${inFlight})`,
    waitingRetry > 0 && `the retry delay of tasks (${waitingRetry})`,
    starting > 0 && `the setup of workers (${starting})`,
  ].filter(Boolean);
  return `${awaited.join(', ') || 'a worker for its tasks'}${longest ? `, with ${longest}` : ''}`;
}
