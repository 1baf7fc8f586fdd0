import { BehaviorSubject, type Observable } from 'rxjs';
import type { Phase } from '../base/contract/pool-status.js';
import type { Quorum } from '../base/contract/quorum.js';
import { PoolClosedError, TeardownError } from '../base/errors/error-classes.js';
import { encodeError } from '../base/wire/encode-error.js';
import type { EncodedError } from '../base/wire/worker-frames.js';
import type { EarlyEnd } from './early-end.js';
import { nextPhase, takesTasks } from './pool-phase.js';
import { type StallClock, StallWatch } from './stall-warning.js';
import { type RunProgress, termination } from './termination.js';

type Ending = { readonly error: unknown } | undefined;

/** The streams and calls of a pool. */
export interface Work {
  /** Takes nothing more from outside. */
  closeIntake(early: EarlyEnd | undefined): void;
  /** Cancels the tasks that have not begun. */
  cancelWaiting(early: EarlyEnd): void;
  cancelAll(reason: unknown): void;
  resume(): void;
  accounts(): RunProgress;
}

export interface ShutdownConfig {
  readonly work: Work;
  readonly crew: { stop(abort?: EncodedError): void; terminate(): void; stopReplacing(): void };
  readonly quorum$: Observable<Quorum>;
  readonly clock: StallClock;
  /** Called once if a pool that closes has made no progress for so many ms. */
  stalled(ms: number): void;
  /** Called once all workers and schedulers are gone. */
  over(): void;
}

/**
 * The end of a pool, however it comes: it closes the intake, stops the crew when the quorum says so, and reports when
 * all workers and schedulers are gone.
 */
export class Shutdown {
  phase: Phase = 'running';
  /** Set once an early end was requested: what the streams report about it. */
  early: EarlyEnd | undefined;
  /** Set once everything was cancelled, with the reason. */
  cancelled: Ending;
  /** Set once no task can run any more, with the reason. */
  private failure: Ending;
  private teardownError: Ending;
  private accounts$: BehaviorSubject<RunProgress> | undefined;
  private stallWatch: StallWatch | undefined;
  private isComplete = false;
  private readonly waiting: ((teardownError: Ending) => void)[] = [];
  private readonly config: ShutdownConfig;

  constructor(config: ShutdownConfig) {
    this.config = config;
  }

  get hasBegun(): boolean {
    return this.accounts$ !== undefined;
  }

  /** Whether a caller waits for the end. */
  get isAwaited(): boolean {
    return this.waiting.length > 0;
  }

  /** Why a new task is refused; undefined while the pool takes tasks. */
  get refusal(): Ending {
    if (takesTasks(this.phase)) return undefined;
    return this.failure ?? { error: new PoolClosedError('the pool is closed: it takes no more tasks') };
  }

  /** Begins the shutdown. Only when no work can come from outside is the verdict of the quorum final. Idempotent. */
  begin(): void {
    if (this.accounts$) return;
    const { crew, quorum$, work } = this.config;
    this.accounts$ = new BehaviorSubject<RunProgress>({ quiet: false, drained: false });
    this.phase = nextPhase(this.phase, 'drain');
    work.closeIntake(this.early);
    this.accounts$.next(work.accounts());
    // No task will come for a replacement, so the end must not wait for its start.
    this.accounts$.subscribe(({ quiet }) => quiet && crew.stopReplacing());
    termination(quorum$, this.accounts$).subscribe({
      next: (verdict) => {
        if (verdict === 'stop') crew.stop();
      },
      complete: () => {
        this.isComplete = true;
        this.finish();
      },
    });
  }

  /** See `PoolCore.close`. */
  close(done: (ending: Ending) => void, early?: EarlyEnd): void {
    this.early ??= early;
    if (early) this.watchForStall();
    this.begin();
    this.await(done);
  }

  /** See `PoolCore.giveUp`. */
  giveUp(early: EarlyEnd): void {
    this.early = early;
    this.watchForStall();
    this.begin();
    this.config.work.cancelWaiting(early);
    this.config.work.resume();
  }

  /** See `PoolCore.terminate`. */
  terminate(reason: unknown, failed: boolean, done: (ending: Ending) => void, atOnce = false): void {
    const { crew } = this.config;
    if (failed) this.phase = nextPhase(this.phase, 'fail');
    this.cancelAll(reason);
    this.begin();
    crew.stop(encodeError(reason));
    if (atOnce) crew.terminate();
    this.await(done);
  }

  /** Cancels all tasks with the error, and refuses later ones with it. */
  fail(error: unknown): void {
    if (this.failure) return;
    this.failure = { error };
    this.phase = nextPhase(this.phase, 'fail');
    this.cancelAll(error);
  }

  /** Called when the plan state has changed. */
  update(): void {
    this.stallWatch?.progressed();
    const before = this.accounts$?.value;
    if (!before) return;
    const now = this.config.work.accounts();
    const hasChanged =
      now.quiet !== before.quiet || now.drained !== before.drained || now.abandoned !== before.abandoned;
    if (hasChanged) this.accounts$?.next(now);
    this.finish();
  }

  /** Records that a worker did not stop properly. Only the first error is reported, at the end. */
  recordTeardownError(message: string, cause: unknown): void {
    this.teardownError ??= { error: new TeardownError(message, { cause }) };
  }

  private await(done: (teardownError: Ending) => void): void {
    this.waiting.push(done);
    this.finish();
    // Resume last: user code that is told of the end may pause the pool until the end is awaited.
    this.config.work.resume();
  }

  private cancelAll(reason: unknown): void {
    this.cancelled ??= { error: reason };
    this.config.work.cancelAll(reason);
  }

  private watchForStall(): void {
    if (this.stallWatch || this.isComplete || this.cancelled) return;
    this.stallWatch = new StallWatch(this.config.clock, (ms) => {
      if (!this.cancelled) this.config.stalled(ms);
    });
  }

  private finish(): void {
    if (!this.isComplete) return;
    this.stallWatch?.stop();
    this.phase = nextPhase(this.phase, this.teardownError ? 'fail' : 'stop');
    this.config.over();
    for (const done of this.waiting.splice(0)) done(this.teardownError);
  }
}
