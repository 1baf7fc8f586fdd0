import { BehaviorSubject, type Observable } from 'rxjs';
import type { Quorum } from '../base/contract/quorum.js';
import { TeardownError } from '../base/errors/error-classes.js';
import { type RunProgress, termination } from './termination.js';

type Ending = { readonly error: unknown } | undefined;

export interface ShutdownConfig {
  readonly crew: { stop(): void; stopReplacing?(): void };
  readonly quorum$: Observable<Quorum>;
  accounts(): RunProgress;
  /** Called once all workers and schedulers are gone. */
  over(teardownError: Ending): void;
}

/** Shuts a pool down: from the moment when no work can come from outside until all workers and schedulers are gone. */
export class Shutdown {
  private accounts$: BehaviorSubject<RunProgress> | undefined;
  private isComplete = false;
  private teardownError: Ending;
  private readonly waiting: ((teardownError: Ending) => void)[] = [];
  private readonly config: ShutdownConfig;

  constructor(config: ShutdownConfig) {
    this.config = config;
  }

  get hasBegun(): boolean {
    return this.accounts$ !== undefined;
  }

  get isOver(): boolean {
    return this.isComplete;
  }

  /** Whether a caller waits for the end. */
  get isAwaited(): boolean {
    return this.waiting.length > 0;
  }

  /** Calls `done` once all workers and schedulers are gone. */
  await(done: (teardownError: Ending) => void): void {
    this.waiting.push(done);
    this.finish();
  }

  /**
   * Begins the shutdown. `closeIntake` must stop all work from outside: only then is the verdict of the quorum final.
   * Idempotent.
   */
  begin(closeIntake: () => void): void {
    if (this.accounts$) return;
    const { crew, quorum$, accounts } = this.config;
    this.accounts$ = new BehaviorSubject<RunProgress>({ quiet: false, drained: false });
    closeIntake();
    this.accounts$.next(accounts());
    // No task will come for a replacement, so the end must not wait for its start.
    this.accounts$.subscribe(({ quiet }) => quiet && crew.stopReplacing?.());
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

  /** Called when the plan state has changed. */
  update(): void {
    const before = this.accounts$?.value;
    if (!before) return;
    const now = this.config.accounts();
    const hasChanged =
      now.quiet !== before.quiet || now.drained !== before.drained || now.abandoned !== before.abandoned;
    if (hasChanged) this.accounts$?.next(now);
    this.finish();
  }

  /** Records that a worker did not stop properly. Only the first error is reported, at the end. */
  recordTeardownError(message: string, cause: unknown): void {
    this.teardownError ??= { error: new TeardownError(message, { cause }) };
  }

  private finish(): void {
    if (!this.isComplete) return;
    this.config.over(this.teardownError);
    for (const done of this.waiting.splice(0)) done(this.teardownError);
  }
}
