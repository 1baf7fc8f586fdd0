import type { MemberState } from '../base/contract/quorum.js';
import type { SolverOffer } from '../base/contract/solver.js';
import type { WorkerId } from '../base/contract/task.js';
import { SpawnError } from '../base/errors/error-classes.js';
import { decodeError } from '../base/wire/decode-error.js';
import type { SerializerOffer } from '../base/wire/serializer-sample.js';
import type { RunningLease } from '../base/wire/shared-lease-state.js';
import type { UpFrame } from '../base/wire/worker-frames.js';
import type { Dispatcher } from '../dispatch/dispatcher.js';
import type { ObserverHub } from '../dispatch/observer-hub.js';
import type { PoolMembership } from '../quorum/pool-members.js';
import type { Crew, CrewEvents, Outage } from '../workers/crew.js';
import type { Loss } from '../workers/link/link.js';
import type { Shutdown } from './shutdown.js';

/** The stages that are told of worker events. */
export interface WorkerStages {
  readonly crew: Crew;
  readonly dispatcher: Dispatcher;
  readonly membership: PoolMembership;
  readonly observers: ObserverHub;
  /** Shows a warning to the user of the process. */
  warn(message: string): void;
}

/** The pool whose workers report. Its stages do not exist yet when the events are created. */
export interface WorkerEventsPool {
  readonly stages: WorkerStages;
  readonly shutdown: Shutdown;
  /** Called when no task can run any more. */
  failAll(error: SpawnError): void;
  offered(offer: SolverOffer | undefined, values: SerializerOffer): void;
  changed(): void;
}

/** Passes on what the crew reports about its workers, and counts the lost ones. */
export class WorkerEvents implements CrewEvents {
  lostWorkers = 0;
  presentOutage: Outage | undefined;
  private readonly pool: WorkerEventsPool;

  constructor(pool: WorkerEventsPool) {
    this.pool = pool;
  }

  joined(id: WorkerId): void {
    this.pool.stages.membership.workerJoined(id);
    this.expectWorkers();
  }

  startCancelled(id: WorkerId): void {
    const { membership } = this.pool.stages;
    membership.removeWorker(id);
    this.expectWorkers();
    this.pool.changed();
  }

  offered(offer: SolverOffer | undefined, values: SerializerOffer): void {
    this.pool.offered(offer, values);
  }

  state(id: WorkerId, state: MemberState): void {
    const { membership, observers } = this.pool.stages;
    // Observers first: the last state of the last member ends the pool.
    if (state === 'stopped' || state === 'lost') observers.workerLeft(id);
    membership.workerIs(id, state);
  }

  frame(id: WorkerId, frame: UpFrame): void {
    const { dispatcher, membership, observers } = this.pool.stages;
    if (frame.type === 'ready') {
      observers.workerReady(id);
      this.expectWorkers();
      dispatcher.addWorker(id, frame.ignoresAbort === true);
    } else if (frame.type === 'outcomes') {
      membership.workerAnswered(id, frame.values.length, frame.ranMs);
      dispatcher.receive(id, frame);
    } else if (frame.type === 'stopped' && frame.error) {
      this.pool.shutdown.recordTeardownError(`worker ${id} failed in teardown`, decodeError(frame.error));
    } else dispatcher.receive(id, frame);
  }

  lost(id: WorkerId, loss: Loss, running: readonly RunningLease[] | undefined): void {
    const { stages, shutdown } = this.pool;
    if (loss.isPermanent) this.pool.failAll(new SpawnError(loss.reason, { cause: loss.cause }));
    this.lostWorkers++;
    this.expectWorkers();
    stages.observers.workerLost(id, loss);
    if (stages.crew.isStopping)
      shutdown.recordTeardownError(`worker ${id} ${loss.reason} before it had stopped`, loss.cause);
    stages.dispatcher.removeWorker(id, loss, running);
  }

  retiring(id: WorkerId): void {
    this.pool.stages.dispatcher.retireWorker(id);
  }

  workerExited(id: WorkerId, replaced: boolean): void {
    const { dispatcher, membership } = this.pool.stages;
    if (replaced) membership.removeWorker(id);
    this.expectWorkers();
    dispatcher.removeWorker(id);
  }

  outage(outage: Outage | undefined): void {
    this.presentOutage = outage;
    this.pool.changed();
  }

  noWorkersLeft(loss: Loss): void {
    this.pool.failAll(noWorkersError(loss));
  }

  /** The first worker to be ready may be broken, so its retries wait for the others. */
  private expectWorkers(): void {
    const { crew, dispatcher } = this.pool.stages;
    dispatcher.setWorkersStarting(crew.isStarting);
  }
}

export const noWorkersError = ({ reason, cause }: Loss): SpawnError =>
  new SpawnError(`no worker is left and none can be started: the last one ${reason}`, { cause });
