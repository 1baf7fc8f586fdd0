import { loadedSerializers } from '#platform';
import type { Broker, Connector } from '../../../base/contract/broker.js';
import type { PoolStatus } from '../../../base/contract/pool-status.js';
import type { WorkerId } from '../../../base/contract/task.js';
import { SpawnError } from '../../../base/errors/error-classes.js';
import { type Serializers, threadsJsSerializer } from '../../../base/interop/threads-js-serializers.js';
import { serializerMisfit } from '../../../base/wire/serializer-sample.js';
import type { DownFrame } from '../../../base/wire/worker-frames.js';
import { AttemptLines } from '../../../platform/node/logs/attempt-lines.js';
import {
  assemblePool,
  type MemberHandle,
  type PoolCrew,
  type PoolEngine,
  ThroughputMeter,
  withText,
} from '../../../pool/extension.js';
import type { CheckedController } from '../options/check-nats-options.js';
import { checkMessageSize } from '../protocol/channel.js';
import { encode } from '../protocol/codec.js';
import type { HostFailure, Joined, LogMessage, Parting, StoredRun, UpMessage } from '../protocol/messages.js';
import { warnOfShortAckWait } from '../protocol/server-outages.js';
import { Timers } from '../protocol/timers.js';
import { SharedGate } from '../shared/shared-gate.js';
import { HostRegistry } from './host-registry.js';
import type { JournalPort } from './journal-port.js';
import { LOOK_FOR_HOSTS_MS, missingHostsWarning } from './missing-hosts.js';
import type { RemoteHost } from './remote-host.js';
import { RemoteSlots } from './remote-slots.js';
import { streamBudgets } from './result-budget.js';

/** Signs of life within the shortest time limit. */
const HEARTBEATS = 6;
/** So many lost hosts stay in the status. */
const SHOWN_LOST = 8;

/** What leads a crew: it decides when hosts are invited, and when the connection may be closed. */
export interface CrewLeader {
  readonly journal: JournalPort | undefined;
  connected(broker: Broker): void;
  /** The pool needs no workers any more. Called once. */
  stopped(): void;
  failed(error: unknown): void;
}

/** The crew of a controller: the workers of hosts, which come and go by themselves. */
export class RemoteCrew implements PoolCrew {
  readonly id: string;
  readonly engine: PoolEngine;
  readonly gate: SharedGate | undefined;
  registry: HostRegistry | undefined;
  isStopping = false;
  private readonly options: CheckedController;
  private readonly connector: Connector;
  private readonly leader: CrewLeader;
  private readonly slots: RemoteSlots;
  /** A stored run has a budget of its own. */
  private readonly limitResults: ReturnType<typeof streamBudgets> | undefined;
  private readonly disconnect: (done: () => void) => void;
  private readonly shown = new Set<RemoteHost>();
  private readonly broadcasts: unknown[] = [];
  private readonly timers: Timers;
  private readonly meter: ThroughputMeter;
  private readonly lastLines = new AttemptLines();
  /** What the worker file of the first host that fitted calls. */
  private solverKind: string | undefined;
  private misfit: Joined | undefined;
  private readonly versions = new Set<string>();
  private lostWorkers = 0;
  /** The worker that was lost last. All its slots report it. */
  private lastLost = '';
  private isInHaste = false;
  private isParting = false;
  private haveTasksEnded = false;
  private isClosing = false;
  private isClosed = false;
  /** A member of the quorum from `stop` until the connection is closed. */
  private connection: MemberHandle | undefined;

  constructor(options: CheckedController, connector: Connector, leader: CrewLeader) {
    const { clock } = connector;
    warnOfShortAckWait(options.ackWait);
    this.options = options;
    this.connector = connector;
    this.leader = leader;
    this.id = connector.uniqueId();
    this.timers = new Timers(clock);
    this.meter = new ThroughputMeter(clock.now(), 1);
    this.engine = assemblePool(options, clock, () => this);
    this.limitResults = leader.journal ? undefined : streamBudgets(this.engine.stages.dispatcher, options.queueBytes);
    this.slots = new RemoteSlots(this.engine, leader.journal, () => clock.now(), options);
    const { shared } = options;
    this.gate =
      shared &&
      new SharedGate({
        options,
        shared,
        connector,
        controller: this.id,
        engine: this.engine,
        failed: (error) => leader.failed(error),
      });
    if (options.logs === 'capture') this.engine.observe(this.lastLines);
    this.disconnect = connector.connect({
      role: 'controller',
      pool: options.name,
      name: this.id,
      connected: (broker) => leader.connected(broker),
      reconnected: () => {
        this.registry?.reconnected();
        this.gate?.permits.reconnected();
      },
      failed: (error) => {
        leader.failed(error);
        this.terminate();
      },
    });
  }

  /** Begins to look for hosts. */
  invite(broker: Broker, run?: StoredRun, isLeading: () => boolean = () => true): HostRegistry {
    const { name: pool, ackWait, hostTimeout, grace, stopTimeout, logs } = this.options;
    // Fractions could add up to just below the limit, which would cost one more heartbeat.
    const heartbeatMs = Math.ceil(Math.min(ackWait, hostTimeout, 3_000) / HEARTBEATS);
    this.gate?.permits.connect(broker);
    this.registry = new HostRegistry({
      broker,
      clock: this.connector.clock,
      pool,
      terms: { controller: this.id, heartbeatMs, ackWait, grace, stopTimeout, wantsLogs: logs === 'capture', run },
      hostTimeout,
      canJudge: () => broker.isConnected && isLeading(),
      receive: (...message) => this.receive(...message),
      printed: (message) => this.printed(message),
      changed: (host) => {
        // By the first sign of life all hosts have answered. If none fits, the options are wrong.
        if (this.misfit && !this.solverKind) this.engine.offered(this.misfit.offer, this.misfit.values);
        this.slots.sick.review();
        this.slots.placement.changed(host);
        this.slots.placement.rebalance();
        this.engine.changed();
      },
      failed: (host, failure) => this.hostFailed(host, failure),
      broken: (error) => this.leader.failed(error),
      warn: (message) => this.engine.stages.warn(message),
      doubted: (host) => this.slots.withhold(host),
      trusted: (host) => this.slots.restore(host),
      ended: (host, reason) => this.ended(host, reason),
    });
    const look = missingHostsWarning(pool, this.engine);
    this.timers.every(LOOK_FOR_HOSTS_MS, () => broker.isConnected && isLeading() && look(this.shown));
    return this.registry;
  }

  /** Says goodbye to the hosts. */
  part(parting: Parting, done: () => void): void {
    this.isParting = true;
    if (!this.registry) return done();
    this.registry.part(parting, () => {
      this.haveTasksEnded = parting.how !== 'kept' && !this.isInHaste;
      done();
    });
    if (this.isInHaste) this.registry.abandon();
  }

  /** Closes the connection, which lets the pool end. */
  close(): void {
    if (this.isClosing) return;
    this.isClosing = true;
    this.timers.stop();
    const disconnect = (): void =>
      this.disconnect(() => {
        this.isClosed = true;
        this.connection?.leave();
        this.engine.changed();
      });
    if (this.gate)
      this.gate.permits.close(!this.haveTasksEnded, this.isInHaste ? 0 : this.options.stopTimeout, disconnect);
    else disconnect();
  }

  get size(): number {
    const workers = [...(this.registry?.hosts.values() ?? [])].flatMap(({ details }) => details.workers);
    return workers.filter(({ state }) => state !== 'stopped' && state !== 'lost').length;
  }

  describe(status: PoolStatus): PoolStatus {
    const hosts = [...this.shown].map(({ number: id, name, state, tasks, busyMs, details: host }) => ({
      id,
      name,
      state,
      tasks,
      busyMs,
      host,
    }));
    const { workers, utilization } = this.meter.read({ ...status, workers: hosts }, this.connector.clock.now());
    const { lostWorkers, leader } = this;
    return withText({ ...status, workers, utilization, lostWorkers, ...leader.journal?.describe(status) });
  }

  send(slot: WorkerId, frame: DownFrame): void {
    if (frame.type === 'tasks') this.gate?.checkKey(slot, frame.first);
    this.slots.send(slot, frame);
  }

  revokeUnstarted(slot: WorkerId, count: number): undefined {
    this.slots.send(slot, { type: 'return', count });
  }

  sick(slot: WorkerId, error: unknown): void {
    this.slots.sick.slotIsSick(slot, error);
  }

  broadcast(message: unknown): void {
    const index = this.broadcasts.length;
    // Throws now, and not when a host joins.
    checkMessageSize(encode({ type: 'broadcast', message, index }).length);
    this.broadcasts.push(message);
    for (const { channel, canDecode } of this.shown) if (canDecode) channel.send({ type: 'broadcast', message, index });
  }

  stop(abort?: unknown): void {
    if (this.isStopping) return;
    this.isStopping = true;
    this.timers.stop();
    this.connection = this.engine.stages.membership.addConnection();
    if (this.isClosed) this.connection.leave();
    if (abort || !this.registry || this.broadcasts.length === 0) return this.leader.stopped();
    // No answer shows that the last broadcasts have arrived.
    this.registry.whenDelivered(
      this.options.stopTimeout,
      () => this.isInHaste,
      () => this.leader.stopped(),
    );
  }

  terminate(): void {
    this.isInHaste = true;
    if (this.isParting) this.registry?.abandon();
  }

  private receive(host: RemoteHost, message: UpMessage, bytes: number, position: number): void {
    const { slots } = this;
    switch (message.type) {
      case 'joined':
        return this.joined(host, message);
      case 'log':
        return this.printed(message);
      case 'leaving':
        host.phase = 'leaving';
        slots.retire(host);
        return slots.sick.review();
      case 'left':
        return this.registry?.end(host, undefined);
      case 'lost':
        if (this.lastLost !== `${host.number} ${message.worker}`) this.lostWorkers++;
        this.lastLost = `${host.number} ${message.worker}`;
        slots.lost(host, message);
        break;
      default:
        this.limitResults?.(message, bytes);
        slots.answered(host, this.leader.journal?.answered(message, bytes, position) ?? message);
    }
    host.report();
    slots.placement.rebalance();
  }

  private printed({ line, attempt }: LogMessage): void {
    this.lastLines.add(line, attempt);
    this.engine.logs$.next(line);
  }

  private joined(host: RemoteHost, joined: Joined): void {
    const { name, details, version, values } = joined;
    const { engine, leader } = this;
    for (const other of this.shown) if (other.phase === 'lost' && other.name === name) this.hide(other);
    Object.assign(host, { name, details });
    const misfit = serializerMisfit(this.options.serializer, values);
    host.canDecode = !misfit;
    this.shown.add(host);
    if (host.canDecode)
      for (const [index, message] of this.broadcasts.entries())
        host.channel.send({ type: 'broadcast', message, index });
    host.member = engine.stages.membership.addHost(name);
    host.report();
    const fits = this.acceptVersion(name, version) && this.accept(joined, misfit);
    if (fits) this.noteVersion(joined);
    const admitted = (): void => {
      if (fits && host.phase === 'serving') this.slots.add(host, details.slots);
    };
    if (leader.journal) leader.journal.admit(host.hostId, joined, admitted);
    else admitted();
  }

  /** Returns false if the pool insists on another version of the worker file. */
  private acceptVersion(host: string, version: string | undefined): boolean {
    const { name, version: wanted } = this.options;
    if (wanted === undefined || version === wanted) return true;
    const why = `its worker has the version ${version ?? 'unknown'}, and the option version asks for ${wanted}`;
    this.engine.stages.warn(`host ${host} gets no tasks of the pool ${name}: ${why}`);
    return false;
  }

  /** Only a host that can get tasks can mix the results. */
  private noteVersion({ name: host, version, details }: Joined): void {
    const { name, on } = this.options as CheckedController & { readonly on?: unknown };
    const known = this.leader.journal?.versions() ?? this.versions;
    if (version === undefined || known.has(version) || (typeof on === 'string' && !details.labels.includes(on))) return;
    if (known.size > 0)
      this.engine.stages.warn(
        `the pool ${name} mixes results of different worker files: host ${host} has the version ${version}, and hosts before it had ${[...known].join(', ')}. To insist on one, give the option version (--worker-version)`,
      );
    known.add(version);
  }

  /** Learns the solvers of a host. Returns false if it has another kind of worker file than the pool. */
  private accept(joined: Joined, misfit: Error | undefined): boolean {
    const { name, offer, values } = joined;
    const { engine, options, leader } = this;
    const kind = kindOf(joined);
    const fits = (offer === 'batch') === (options.window !== undefined) && kind === (this.solverKind ?? kind);
    if (fits && !misfit) {
      this.solverKind = kind;
      const refuser = leader.journal ? 'natsPool' : options.shared?.ids && 'shared.ids';
      if (values.isThreadsJs)
        engine.stages.dispatcher.serializer ??= threadsJsSerializer(
          refuser ? refusing(refuser) : loadedSerializers(),
          values.spread,
        );
      engine.offered(offer, values);
      return true;
    }
    this.misfit = joined;
    const why = this.solverKind
      ? `but that of the first host called ${this.solverKind}. To change this, start the pool again`
      : 'which does not fit the option window';
    engine.stages.warn(
      `host ${name} gets no tasks of the pool ${options.name}: ${misfit?.message ?? `its worker file calls ${kind}, ${why}`}`,
    );
    return false;
  }

  private hostFailed(host: RemoteHost, { reason, isByBroadcast }: HostFailure): void {
    const message = `host ${host.name || host.hostId} of the pool ${this.options.name} has failed: ${reason}`;
    host.hasFailed = true;
    const isLast = [...this.shown].every(({ phase, hasFailed }) => hasFailed || phase !== 'serving');
    // Each host that starts would get the same broadcasts.
    if (isLast && isByBroadcast) this.leader.failed(new SpawnError(message));
    else this.engine.stages.warn(message);
  }

  private ended(host: RemoteHost, reason: string | undefined): void {
    host.phase = reason === undefined ? 'stopped' : 'lost';
    host.details = { ...host.details, held: 0, oldestMs: 0 };
    if (reason !== undefined) this.lostWorkers++;
    this.slots.hostGone(host, reason);
    this.slots.sick.hostGone(host);
    host.report();
    if (!this.isParting) {
      this.leader.journal?.hostGone(host.hostId);
      const lost = [...this.shown].filter(({ phase }) => phase === 'lost');
      for (const each of reason === undefined ? [host] : lost.slice(0, -SHOWN_LOST)) this.hide(each);
    }
    this.engine.changed();
  }

  private hide(host: RemoteHost): void {
    this.shown.delete(host);
    host.member?.leave();
  }
}

/** Says what the worker file of a host calls. */
function kindOf({ offer, values: { isThreadsJs, spread } }: Joined): string {
  if (offer === 'batch') return 'exposeBatchSolver';
  const isNamed = offer && !offer.includes('');
  if (isThreadsJs) return `expose${isNamed ? ' with methods' : ''}${spread ? ', with spread' : ''}`;
  return isNamed ? 'exposeSolvers' : 'exposeSolver';
}

/** Returns serializers that throw where those of the program would change a value: other controllers would get it changed. */
function refusing(what: string): Serializers {
  const { serialize, deserialize } = loadedSerializers();
  const checked = (convert: (value: unknown) => unknown) => (value: unknown) => {
    const made = convert(value);
    if (Object.is(made, value) || made instanceof Error || value instanceof Error) return made;
    throw new TypeError(
      `the serializers of threads.js cannot be used with ${what}: send and return plain data, or use exposeSolver and the option serializer`,
    );
  };
  return { serialize: checked(serialize), deserialize: checked(deserialize) };
}

/** Opens a pool on the hosts that stores no run. */
export function openRemotePool(options: CheckedController, connector: Connector): PoolEngine {
  const crew: RemoteCrew = new RemoteCrew(options, connector, {
    journal: undefined,
    connected: (broker) => crew.invite(broker),
    stopped: () => crew.part({ how: 'over' }, () => crew.close()),
    failed(error) {
      crew.engine.failAll(error);
      crew.engine.terminate(error, true, () => undefined);
    },
  });
  return crew.engine;
}
