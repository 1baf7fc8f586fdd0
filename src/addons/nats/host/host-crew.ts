import { type SchedulerLike, Subject } from 'rxjs';
import { warn } from '#platform';
import type { LogLine } from '../../../base/contract/log-line.js';
import type { MemberState } from '../../../base/contract/quorum.js';
import type { SolverOffer } from '../../../base/contract/solver.js';
import type { WorkerId } from '../../../base/contract/task.js';
import { SpawnError, TeardownError } from '../../../base/errors/error-classes.js';
import { decodeError, restMsOf } from '../../../base/wire/decode-error.js';
import type { SerializerOffer } from '../../../base/wire/serializer-sample.js';
import { elapsedMs, type RunningLease } from '../../../base/wire/shared-lease-state.js';
import type { EncodedError, UpFrame } from '../../../base/wire/worker-frames.js';
import type { PrintedBy } from '../../../platform/platform-types.js';
import {
  type Crew,
  type CrewEvents,
  clockOf,
  createCrew,
  describeLoss,
  forcedLoss,
  type Loss,
  noWorkersError,
  ObserverHub,
  type Outage,
  openLinks,
  PoolMembership,
  replacementWarning,
  windowLinks,
} from '../../../pool/extension.js';
import type { CheckedHost } from '../options/check-nats-options.js';
import type { Joined } from '../protocol/messages.js';
import { FailuresAtSignal } from './failures-at-signal.js';
import { newHostWorker } from './host-model.js';
import { TaskRelay } from './task-relay.js';
import { workerVersion } from './worker-version.js';

export interface HostCrewEvents {
  /** The first worker is ready, or the first after an outage. */
  ready(): void;
  /** An outage has begun. */
  out(error: SpawnError): void;
  /** A worker has started with other code than those before it. */
  versionChanged(): void;
  printed(line: LogLine, by: PrintedBy): void;
  changed(): void;
  failed(error: unknown): void;
}

/** The workers of a host, and what they have done. */
export class HostCrew implements CrewEvents {
  readonly crew: Crew;
  readonly relay: TaskRelay;
  readonly clock: SchedulerLike;
  readonly membership: PoolMembership = new PoolMembership();
  readonly logs$: Subject<LogLine> = new Subject();
  readonly counts = { done: 0, failed: 0, redelivered: 0, busyMs: 0, lostWorkers: 0 };
  readonly answers: FailuresAtSignal = new FailuresAtSignal((...answer) => this.take(...answer));
  /** A worker has been ready. */
  isReady = false;
  /** No worker can be started at present. */
  isOut = false;
  offer: SolverOffer | undefined;
  /** If its workers were started with different files, their versions with `+` between. */
  version: string | undefined;
  values: Joined['values'] = {};
  private readonly options: CheckedHost;
  private readonly events: HostCrewEvents;
  private readonly observers: ObserverHub;
  private hasWarned = false;

  constructor(options: CheckedHost, events: HostCrewEvents) {
    this.options = options;
    this.events = events;
    this.version = options.version;
    const config = { ...options, name: `rearguard ${options.name}` };
    const clock = clockOf(options.worker);
    const open = openLinks(options.worker, config);
    const hasWindows = (): boolean => this.offer === 'batch';
    this.clock = clock;
    this.observers = new ObserverHub(() => clock.now());
    this.crew = createCrew(config, windowLinks(open, hasWindows), clock, this);
    this.relay = new TaskRelay({
      ...options,
      clock,
      crew: this.crew,
      logs: open.logs,
      hasWindows,
    });
    const next = (line: LogLine, by: PrintedBy): void => {
      events.printed(line, by);
      this.logs$.next(line);
    };
    open.logs?.connect({ next }, this.observers);
    const heldKeys = (id: WorkerId) =>
      this.relay.scheduler.workers.get(id)?.batches.filter(({ message }) => message.hasKeys).length;
    open.lingering?.connect(events, this.crew, heldKeys);
  }

  /** Hands out what waits. Call this after each round of changes. */
  update(): void {
    const { scheduler } = this.relay;
    scheduler.assign();
    this.relay.preempt();
    // One worker must start in any case: it says which solvers the host has.
    this.crew.setWantedWorkers(this.isReady ? Math.ceil(scheduler.active.size / this.options.concurrency) : 1);
    this.events.changed();
  }

  joined(id: WorkerId): void {
    this.membership.workerJoined(id);
    if (!this.isReady) this.version = this.options.version ?? workerVersion(this.options.worker);
  }

  startCancelled(id: WorkerId): void {
    this.membership.removeWorker(id);
    this.events.changed();
  }

  state(id: WorkerId, state: MemberState): void {
    this.membership.workerIs(id, state);
  }

  offered(offer: SolverOffer | undefined, { sample, isThreadsJs }: SerializerOffer): void {
    if (this.isReady) return;
    this.isReady = true;
    this.offer = offer;
    this.values = { sample, isThreadsJs, spread: this.options.spread };
    this.events.ready();
  }

  frame(id: WorkerId, frame: UpFrame): void {
    this.answers.receive(id, frame);
  }

  /** Each worker reads the files anew. */
  private checkVersion(): void {
    const { version: given, worker } = this.options;
    const now = given ?? workerVersion(worker);
    if (now === undefined || this.version?.split('+').includes(now) || now === this.version) return;
    this.version = `${this.version ?? 'unknown'}+${now}`;
    warn(
      `the worker file has changed under this host, whose workers now have the versions ${this.version}: restart it`,
    );
    this.events.versionChanged();
  }

  private take(id: WorkerId, frame: UpFrame, isInterrupted: boolean): void {
    const { relay, counts } = this;
    const worker = relay.scheduler.workers.get(id);
    if (frame.type === 'ready') this.checkVersion();
    if (frame.type === 'ready') relay.scheduler.workers.set(id, newHostWorker(id, this.options.recycle.afterTasks));
    else if (frame.type === 'stopped' && frame.error)
      this.events.failed(new TeardownError(`worker ${id} failed in teardown`, { cause: decodeError(frame.error) }));
    else if (frame.type === 'outcomes') {
      this.membership.workerAnswered(id, frame.values.length, frame.ranMs);
      counts.done += frame.values.length;
      counts.failed +=
        frame.failed?.filter((at) => restMsOf(frame.values[at] as EncodedError) === undefined).length ?? 0;
      counts.busyMs += frame.ranMs;
    }
    if (worker) relay.receive(worker, frame, isInterrupted);
    this.update();
  }

  lost(id: WorkerId, loss: Loss, running: readonly RunningLease[] | undefined): void {
    this.answers.release(id, true);
    const { reason, cause } = loss;
    const worker = this.relay.scheduler.workers.get(id);
    const { counts } = this;
    counts.lostWorkers++;
    for (const lease of running ?? []) {
      counts.done++;
      counts.failed++;
      counts.busyMs += elapsedMs(lease, this.clock.now());
    }
    this.observers.workerLost(id, loss);
    if (worker) this.relay.workerLost(worker, loss, running);
    if (loss.isPermanent) this.events.failed(new SpawnError(reason, { cause }));
    // A worker that was lost in its `setup` had nothing to tear down.
    else if (this.crew.isStopping && (!loss.atStart || loss.atLoad))
      this.events.failed(new TeardownError(`worker ${id} ${reason} before it had stopped`, { cause }));
  }

  replacementFailed(id: WorkerId, of: WorkerId | undefined, loss: Loss): void {
    if (!this.hasWarned) warn(replacementWarning(id, of, loss));
    this.hasWarned = true;
  }

  retiring(id: WorkerId): void {
    const worker = this.relay.scheduler.workers.get(id);
    if (worker) worker.isRetiring = true;
  }

  workerExited(id: WorkerId, replaced: boolean): void {
    this.answers.release(id, true);
    const worker = this.relay.scheduler.workers.get(id);
    this.observers.workerLeft(id);
    if (worker) this.relay.workerLost(worker, forcedLoss('was stopped'), []);
    if (replaced) this.membership.removeWorker(id);
    this.update();
  }

  outage(outage: Outage | undefined): void {
    // Every new worker gets the same broadcasts, so this would not pass.
    if (outage?.loss.reason === 'failed in onBroadcast') return this.noWorkersLeft(outage.loss);
    if (this.isOut === (outage !== undefined)) return;
    this.isOut = !this.isOut;
    if (outage) this.events.out(spawnError(outage.loss));
    else this.events.ready();
    this.update();
  }

  noWorkersLeft(loss: Loss): void {
    this.events.failed(spawnError(loss));
  }
}

/** Controllers and the command show only the message, so it has the cause. */
const spawnError = (loss: Loss): SpawnError => noWorkersError({ ...loss, reason: describeLoss(loss) });
