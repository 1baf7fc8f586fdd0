import { type Observable, Subject } from 'rxjs';
import type { Phase, PoolStatus } from '../../contract/pool-status.js';
import type { Quorum } from '../../contract/quorum.js';
import type { TaskSource } from '../../contract/scheduler.js';
import type { OpenSource } from '../../contract/source.js';
import { asSourceError } from '../../errors/as-source-error.js';
import { onAbort } from '../../interop/abort-listeners.js';
import type { RunCore } from '../../pool/mission-run.js';
import type { Ending } from '../../pool/pool-types.js';
import type { MemberHandle, Membership } from '../../quorum/quorum-members.js';
import type { RunProgress, Verdict } from '../../quorum/termination.js';
import type { ResultSink, SinkEvents } from '../../results/result-sink.js';
import { asConnectionError, ConnectionError, ReplacedError } from '../nats-errors.js';
import type { CheckedNatsPool } from '../options/check-nats-options.js';
import { type Connected, connected } from '../store/connect.js';
import { onConnectionClosed } from '../store/connection-events.js';
import { RunSession } from './lead-run.js';
import { openRun } from './open-run.js';
import { RunCompletion } from './run-completion.js';
import { runStatuses } from './run-status.js';

/** Everything that a run is built from, put together in `natsPool`. */
export interface RunParts {
  readonly roll: Membership;
  readonly options: CheckedNatsPool<unknown, unknown>;
  readonly me: string;
  source(open: () => TaskSource<unknown>): OpenSource<unknown>;
  sink(events: SinkEvents): ResultSink;
  termination(quorum$: Observable<Quorum>, accounts$: Observable<RunProgress>): Observable<Verdict>;
  /** Called once, when nothing more can reach the sink. */
  ended(ending: Ending): void;
}

/** One run of a controller, from connecting to cleaning up. */
export class NatsRun implements RunCore {
  phase: Phase = 'running';
  readonly changed$: Subject<void> = new Subject();
  readonly quorum$: Observable<Quorum>;
  private readonly parts: RunParts;
  private readonly scheduler: MemberHandle;
  private readonly sink: ResultSink;
  private readonly abortController = new AbortController();
  /** Removes the listener on the user's `signal`. */
  private readonly removeAbortListener: (() => void) | undefined;
  private connection: Connected | undefined;
  private session: RunSession | undefined;
  private completion: RunCompletion | undefined;
  private sourceFailure: Ending;
  private ending: { readonly value: Ending } | undefined;
  private cleanedUp: Promise<void> | undefined;
  private sessionOpened: Promise<void> | undefined;
  private paused = false;
  private isDraining = false;
  private readonly statusOf = runStatuses(performance.now());

  constructor(parts: RunParts) {
    this.parts = parts;
    this.quorum$ = parts.roll.quorum$;
    this.scheduler = parts.roll.join('scheduler-1', 'scheduler', 'busy');
    this.sink = parts.sink({
      consumed: () => undefined,
      drained: () => undefined,
      fatal: (error) => {
        this.sink.mute();
        this.fail(error);
      },
    });
    const { signal } = parts.options;
    this.removeAbortListener = signal && onAbort(signal, (reason) => this.fail(reason));
  }

  /** Starts the run. No event is emitted before this has returned. */
  start(): void {
    this.sessionOpened = this.openSession();
    this.sessionOpened.catch((error: unknown) => this.fail(asConnectionError(error, 'the run cannot be led')));
  }

  status(): PoolStatus {
    const { phase, isDraining: closing, paused, session } = this;
    return this.statusOf({ phase, closing, paused }, session);
  }

  pause(): void {
    this.setPaused(true);
  }

  resume(): void {
    this.setPaused(false);
  }

  close(done: (ending: Ending) => void): void {
    if (this.cleanedUp) {
      this.cleanedUp.then(() => done(undefined));
      return;
    }
    this.isDraining = true;
    this.setPaused(false);
    if (this.phase === 'running') this.phase = 'draining';
    this.session?.drain();
    this.changed$.next();
  }

  terminate(reason: unknown, failed: boolean, done: (ending: Ending) => void): void {
    this.ending ??= { value: { error: reason } };
    this.session?.halt();
    this.leave(failed).then(() => {
      done(undefined);
      if (!failed) this.parts.ended(this.ending?.value);
    });
  }

  /** Stops deliveries, because the consumer has left. */
  abandon(): void {
    this.session?.halt();
    this.sink.mute();
  }

  private setPaused(paused: boolean): void {
    if (this.paused === paused) return;
    this.paused = paused;
    this.session?.pause(paused);
    this.changed$.next();
  }

  /** Connects, waits for the lead and starts to work. */
  private async openSession(): Promise<void> {
    const { parts, sink } = this;
    const { options, me, roll: membership } = parts;
    const { signal } = this.abortController;
    const connection = await connected(options.connection, `rearguard ${options.name}`, signal);
    this.connection = connection;
    if (signal.aborted) return;
    onConnectionClosed(connection.nc, signal, (error) => this.fail(error));
    const opened = await openRun(connection, me, options, signal);
    if (opened === 'over') return this.complete();
    if (!opened) return;
    const changed = (): void => this.update();
    const failed = (error: unknown): void => this.fail(error);
    const session = new RunSession({ opened, options, membership, sink, changed, failed });
    this.session = session;
    if (this.paused) session.pause(true);
    session.schedule(
      parts.source(() => options.scheduler(opened.cursor.tasks)),
      (error) => {
        this.sourceFailure = { error: asSourceError(error) };
      },
    );
    if (this.isDraining) session.drain();
    this.completion = new RunCompletion({
      quorum$: this.quorum$,
      termination: parts.termination,
      quiet: () => this.allResultsArrived(),
      stop: () => session.hosts.announce('stop'),
      complete: () => this.complete(),
    });
    this.update();
  }

  private update(): void {
    if (this.session && !this.ending) this.completion?.update(this.session.progress);
    this.changed$.next();
  }

  /** Begins the end of the run, once every result has arrived. */
  private allResultsArrived(): void {
    if (this.phase === 'running') this.phase = 'draining';
    const isKept = this.sourceFailure && this.parts.options.whenLeft === 'keep';
    if (isKept) this.fail(this.sourceFailure?.error);
    else this.scheduler.report('stopped');
  }

  private complete(): void {
    if (this.ending) return;
    this.ending = { value: this.sourceFailure };
    this.cleanedUp = this.cleanUp(true);
    this.cleanedUp.then(() => {
      this.phase = this.sourceFailure ? 'failed' : 'stopped';
      this.changed$.next();
      this.parts.ended(this.sourceFailure);
    });
  }

  private fail(error: unknown): void {
    if (this.ending) return;
    this.ending = { value: { error } };
    this.session?.halt();
    this.parts.ended({ error });
  }

  /** Ends the run early. Everything stored is kept for the next controller if `whenLeft` is `keep`, or if the connection or the lead was lost. */
  private leave(failed: boolean): Promise<void> {
    this.phase = failed ? 'failed' : this.phase;
    const error = this.ending?.value?.error;
    const isLost = error instanceof ReplacedError || error instanceof ConnectionError;
    this.cleanedUp ??= this.cleanUp(!isLost && this.parts.options.whenLeft === 'cancel').then(() => {
      if (this.phase !== 'failed') this.phase = 'stopped';
      this.changed$.next();
    });
    return this.cleanedUp;
  }

  private async cleanUp(isOver: boolean): Promise<void> {
    this.abortController.abort();
    this.removeAbortListener?.();
    await this.sessionOpened?.catch(() => undefined);
    this.completion?.stop();
    this.scheduler.report('stopped');
    await this.session?.close(isOver);
    await this.connection?.leave();
  }
}
