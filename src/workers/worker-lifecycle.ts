import type { MemberState } from '../base/contract/quorum.js';
import type { WorkerId } from '../base/contract/task.js';
import type { EncodedError } from '../base/wire/worker-frames.js';
import type { StartTimer } from './timers.js';
import { clearServiceTimers, memberState, type SupervisedWorker } from './worker-slot.js';

export interface WorkerLifecycleConfig {
  /** Returns `Infinity` while workers are not stopped for being idle. */
  idleTimeout(): number;
  readonly ageLimit: number | undefined;
  readonly stopTimeout: number;
  /** Timers that do not keep the process alive. */
  readonly background: StartTimer;
  /** Timers for `stopTimeout`. Those of `quietLimit` do not keep the process alive. */
  readonly limit: StartTimer;
  readonly quietLimit: StartTimer;
}

export interface WorkerLifecycleEvents {
  state(id: WorkerId, state: MemberState): void;
  retiring(id: WorkerId): void;
  /** The worker has been idle for `idleTimeout`. */
  overdue(worker: SupervisedWorker): void;
  /** The worker has been ready for `ageLimit`. */
  aged(worker: SupervisedWorker): void;
}

/**
 * Moves workers from state to state (`starting → idle ⇄ busy → stopping → stopped`), reports each change, and manages
 * their timers.
 */
export class WorkerLifecycle {
  private readonly config: WorkerLifecycleConfig;
  private readonly events: WorkerLifecycleEvents;

  constructor(config: WorkerLifecycleConfig, events: WorkerLifecycleEvents) {
    this.config = config;
    this.events = events;
  }

  ready(worker: SupervisedWorker): void {
    const { ageLimit, background } = this.config;
    worker.phase = 'ready';
    if (ageLimit === undefined) return;
    worker.ageTimer = background(
      () => {
        worker.aged = true;
        this.events.aged(worker);
      },
      Math.min(ageLimit, Math.ceil(ageLimit * worker.share)),
    );
  }

  /** Reports the state of a worker if it has changed. */
  report(worker: SupervisedWorker): void {
    const state = memberState(worker);
    if (state === worker.state) return;
    worker.state = state;
    this.watchIdle(worker);
    this.events.state(worker.id, state);
  }

  /** Gives a worker no new tasks, and stops it once it has finished those it has. */
  retire(worker: SupervisedWorker): void {
    worker.phase = 'retiring';
    worker.retired = true;
    this.events.retiring(worker.id);
    this.stopWhenIdle(worker);
  }

  /** Stops a retiring worker that has no tasks left. */
  stopWhenIdle(worker: SupervisedWorker): void {
    if (worker.phase === 'retiring' && worker.inHand === 0) this.requestStop(worker, this.config.quietLimit);
  }

  /** Tells a worker to stop, and terminates it if it has not left within `stopTimeout`. */
  requestStop(worker: SupervisedWorker, timer: StartTimer = this.config.limit, abort?: EncodedError): void {
    worker.phase = 'stopping';
    clearServiceTimers(worker);
    worker.stopTimer ??= timer(() => void worker.link.terminate(), this.config.stopTimeout);
    this.report(worker);
    worker.link.send({ type: 'stop', abort });
  }

  stopped(worker: SupervisedWorker): void {
    worker.phase = 'stopped';
    this.report(worker);
  }

  lost(worker: SupervisedWorker): void {
    worker.state = 'lost';
    this.events.state(worker.id, 'lost');
  }

  /** Counts the idle time of a worker from now. */
  watchIdle(worker: SupervisedWorker): void {
    const { background } = this.config;
    const idleTimeout = this.config.idleTimeout();
    worker.idleTimer?.();
    worker.idleTimer = undefined;
    worker.idledOut = false;
    if (worker.phase !== 'ready' || worker.state !== 'idle' || idleTimeout === Number.POSITIVE_INFINITY) return;
    worker.idleTimer = background(() => {
      worker.idledOut = true;
      this.events.overdue(worker);
    }, idleTimeout);
  }
}
