import type { SchedulerLike } from 'rxjs';
import { SmallSet } from '../../../base/collections/small-set.js';
import type { Broker, BrokerStream, StreamFault } from '../../../base/contract/broker.js';
import type { HostDetails } from '../../../base/contract/pool-status.js';
import type { WorkerId } from '../../../base/contract/task.js';
import { describeThrown } from '../../../base/errors/describe-thrown.js';
import { ConnectionError } from '../nats-errors.js';
import { Channel } from '../protocol/channel.js';
import {
  type BatchMessage,
  type DownMessage,
  type HostNotice,
  INHERITED,
  itemAt,
  type TaskName,
  type Terms,
  type Unreadable,
  type UpMessage,
} from '../protocol/messages.js';
import { serverCheck } from '../protocol/server-outages.js';
import { oneController, repliesTo, streamOfRun } from '../protocol/subjects.js';
import { Timers } from '../protocol/timers.js';
import { aboutOf } from './answers.js';
import type { BroadcastHistory } from './broadcast-history.js';
import type { HostCrew } from './host-crew.js';
import {
  type Batch,
  batchesOf,
  newBatch,
  newSlot,
  openPositions,
  type Slot,
  stalledSince,
  type Tenant,
} from './host-model.js';
import { LogForwarder } from './log-forwarder.js';
import { truncateNotice } from './truncate-notice.js';

/** Controllers that share a host learn of each other's load after this time. */
const NEWS_MS = 10;
const MAX_CAUSE_LENGTH = 200;

/** The host, as its sessions see it. */
export interface SessionHost {
  readonly broker: Broker;
  readonly clock: SchedulerLike;
  readonly pool: string;
  readonly name: string;
  readonly slots: number;
  readonly crew: HostCrew;
  readonly broadcasts: BroadcastHistory;
  details(): HostDetails;
  /** The session has closed. */
  closed(session: HostSession): void;
  /** The controller needs nothing more. */
  over(): void;
  failed(error: unknown): void;
}

/** The work of a host for one controller. */
export class HostSession implements Tenant {
  readonly id: string;
  readonly terms: Terms;
  readonly channel: Channel<UpMessage, DownMessage>;
  readonly active: SmallSet<Slot> = new SmallSet();
  readonly waiting: SmallSet<Slot> = new SmallSet();
  /** Set if the controller has asked for lines. */
  readonly logs: LogForwarder | undefined;
  chargedMs = 0;
  /** How long the controller has been silent while the server could be reached. */
  silentMs = 0;
  /** `leaving`: the host finishes what has begun. `left`: it has said so. `dropped`: nobody wants the answers. */
  private state: 'serving' | 'leaving' | 'left' | 'dropped' = 'serving';
  private readonly host: SessionHost;
  private readonly slots = new Map<WorkerId, Slot>();
  private readonly timers: Timers;
  private readonly stream: BrokerStream;
  /** The session of the controller before, until all its answers are stored. */
  private predecessor: HostSession | undefined;
  private lastFault: StreamFault['kind'] | undefined;
  private unreadable: Unreadable | undefined;
  private toldRoom: number;
  private families = 0;
  private isEnding = false;
  private readonly beatSoon: () => void;
  private readonly hasServer: () => boolean;

  constructor(host: SessionHost, id: string, terms: Terms, predecessor: HostSession | undefined) {
    const { broker, clock, pool } = host;
    this.host = host;
    this.id = id;
    this.terms = terms;
    this.toldRoom = host.slots;
    this.timers = new Timers(clock);
    this.beatSoon = this.timers.throttled(NEWS_MS, () => this.beat());
    this.hasServer = serverCheck(broker);
    this.stream = terms.run
      ? streamOfRun(broker, pool, terms.run.name, 'results')
      : repliesTo(broker, pool, terms.controller);
    this.channel = new Channel({
      broker,
      clock,
      session: id,
      stream: this.stream,
      maxPacketBytes: terms.run?.maxPacketBytes,
      receive: (message) => this.receive(message),
      unreadable: (error) => this.cannotRead(error),
      lost: () => this.drop('the server has lost a message of the controller'),
      replied: (fault) => this.stored(fault),
    });
    if (!terms.run) this.channel.keepAlive();
    if (terms.wantsLogs)
      this.logs = new LogForwarder(host.name, (line) => (terms.run ? this.notify(line) : this.channel.send(line)));
    const inherited = [...(predecessor?.active ?? [])];
    const { offer, version, values, relay } = host.crew;
    this.send({
      type: 'joined',
      name: host.name,
      details: host.details(),
      offer,
      version,
      values,
      inherited: inherited.flatMap(batchesOf).flatMap(bequeath),
      inputs: inherited.flatMap(batchesOf).flatMap(({ message }) => message.input ?? []),
    });
    for (const slot of inherited) {
      slot.id = INHERITED;
      relay.scheduler.move(slot, this);
    }
    this.predecessor = predecessor;
    predecessor?.timers.stop();
    if (predecessor) predecessor.channel.whenConfirmed(() => this.open());
    else this.open();
    this.timers.every(terms.heartbeatMs, () => this.tick());
  }

  get hostName(): string {
    return this.host.name;
  }

  /** Whether a later controller of the run can take over what this session has. */
  get isInheritable(): boolean {
    return this.state !== 'dropped';
  }

  send(message: UpMessage): void {
    // The controller may end with this message.
    this.logs?.tellDropped();
    this.channel.send(message);
  }

  giveNotice(batch: Batch): void {
    if (batch.notice) return;
    batch.notice = 'sent';
    this.send({ type: 'begun', slot: batch.slot.id, about: undefined });
    this.channel.whenConfirmed(() => {
      batch.notice = 'confirmed';
      this.host.crew.update();
    });
  }

  newFamily(): string {
    return `${this.id.slice(this.id.indexOf('.') + 1)}.${this.families++}`;
  }

  notify(notice: HostNotice): void {
    const { broker, pool } = this.host;
    broker.publish(oneController(pool, this.terms.controller), truncateNotice(notice, broker.maxMessageBytes));
  }

  /** Takes no more tasks, and gives back those that were not begun. With `why`, it aborts the others. */
  leave(why?: string, graceMs: number = this.terms.stopTimeout): void {
    const { relay } = this.host.crew;
    if (this.state === 'serving') {
      this.state = 'leaving';
      this.send({ type: 'leaving' });
    }
    for (const slot of [...this.active]) {
      if (why === undefined) relay.revoke(slot, Number.POSITIVE_INFINITY);
      else relay.evict(slot, why, graceMs);
    }
  }

  /** Aborts all tasks, and closes when they have ended. */
  drop(why: string, graceMs?: number): void {
    this.state = 'dropped';
    this.closeChannels();
    this.leave(why, graceMs);
    this.host.crew.update();
  }

  /** The controller has said that it is over. Its last aborts and broadcasts may still be in the stream. */
  endSoon(): void {
    if (this.isEnding) return;
    this.isEnding = true;
    let { received } = this.channel;
    this.timers.every(this.terms.heartbeatMs, () => {
      if (this.channel.received === received) this.host.over();
      ({ received } = this.channel);
    });
  }

  /** Call this when tasks of any session have come or gone. */
  update(): void {
    if (this.room !== this.toldRoom) this.beatSoon();
    if (this.active.size > 0) return;
    if (this.state === 'dropped') this.close();
    if (this.state !== 'leaving') return;
    this.state = 'left';
    this.send({ type: 'left' });
    this.timers.after(Math.min(this.terms.ackWait, this.terms.stopTimeout), () => this.close());
    this.channel.whenConfirmed(() => this.timers.after(0, () => this.close()));
  }

  close(): void {
    if (this.state === 'dropped') this.notify({ type: 'parted', session: this.id, unreadable: this.unreadable });
    this.timers.stop();
    this.closeChannels();
    this.host.closed(this);
  }

  private closeChannels(): void {
    this.channel.close();
    this.predecessor?.closeChannels();
  }

  private get room(): number {
    const { slots, crew } = this.host;
    return Math.max(0, slots - (crew.relay.scheduler.active.size - this.active.size));
  }

  private get storeFault(): StreamFault['kind'] | undefined {
    return this.predecessor?.storeFault ?? this.lastFault;
  }

  private open(): void {
    this.predecessor?.closeChannels();
    this.predecessor = undefined;
    this.channel.open();
  }

  private stored(fault: StreamFault | undefined): void {
    if (fault?.kind === 'refused')
      this.host.failed(new ConnectionError(`results cannot be stored in ${this.stream.name}: ${fault.message}`));
    if (this.lastFault === 'full' || fault?.kind === 'full') this.beatSoon();
    this.lastFault = fault?.kind;
  }

  private receive(message: DownMessage): void {
    const { relay } = this.host.crew;
    if (message.type === 'broadcast') return this.host.broadcasts.receive(this.terms.controller, message);
    if (message.type === 'over') return this.host.over();
    if (message.type === 'yield') {
      for (const slot of [...this.waiting].slice(-message.count)) relay.revoke(slot, Number.POSITIVE_INFINITY);
      return;
    }
    if (message.type === 'recycle') return this.host.crew.crew.recycle(message.worker);
    if (message.type === 'forget') return void this.slots.delete(message.slot);
    const slot = this.slots.get(message.slot) ?? newSlot(message.slot, this);
    this.slots.set(slot.id, slot);
    if (slot.state !== 'open') return;
    if (message.type === 'batch') this.accept(slot, message);
    else if (message.type === 'abort') relay.abort(slot, message.leases, message.reason, message.graceMs);
    else if (message.type === 'credit') relay.credit(slot, message.lease, message.until);
    else relay.answerReturn(slot, message.count);
  }

  private cannotRead(error: unknown): void {
    const innocent = [...this.active].filter((slot) => batchesOf(slot)[0]?.message.alone === 'host');
    this.unreadable = {
      error: describeThrown(error).slice(0, MAX_CAUSE_LENGTH),
      innocent: innocent.map(({ id }) => id),
    };
    this.drop('a message of the controller could not be read');
  }

  private accept(slot: Slot, message: BatchMessage): void {
    const { crew } = this.host;
    const { relay } = crew;
    const batch = newBatch(slot, message, crew.clock.now());
    slot.queued.push(batch);
    if (this.state !== 'serving') return void relay.revoke(slot, batch.open);
    crew.counts.redelivered += message.frame.attempts?.filter((attempt) => attempt > 1).length ?? 0;
    relay.scheduler.update(slot);
    if (batch.mayStart) return relay.scheduler.assign();
    this.send({ type: 'begun', slot: slot.id, about: aboutOf(batch, 0, batch.open) });
    this.channel.whenConfirmed(() => {
      batch.mayStart = true;
      relay.scheduler.update(slot);
      crew.update();
    });
  }

  private beat(): void {
    const { id: session, room, storeFault } = this;
    const { confirmed } = this.channel;
    const { labels: _, ...details } = this.host.details();
    this.toldRoom = room;
    this.notify({ type: 'heartbeat', session, room, confirmed, storeFault, details });
  }

  private tick(): void {
    const { terms, stream } = this;
    this.beat();
    this.logs?.renew(terms.run ? 0 : this.channel.backlog);
    this.evictStalled();
    // No ping is needed while the controller is heard.
    if (this.silentMs === 0 || this.hasServer()) this.silentMs += terms.heartbeatMs;
    if (this.silentMs <= terms.ackWait || this.state === 'dropped') return;
    if (!terms.run) return this.drop('the controller is gone', Math.min(terms.grace, terms.stopTimeout));
    // The answers wait in the stream for the next controller, unless this host has missed the end of the run.
    stream.info((...[fault]) => {
      if (fault?.kind === 'missing') this.drop('the run is over');
      else if (!fault && this.silentMs > terms.ackWait && this.active.size + this.channel.backlog === 0) this.close();
    });
  }

  /** Frees workers whose tasks wait for credit that cannot come, or has not come for long while others need a worker. */
  private evictStalled(): void {
    const { crew } = this.host;
    const { ackWait, grace } = this.terms;
    const { scheduler } = crew.relay;
    const isWanted = scheduler.isContended || this.state === 'leaving';
    for (const slot of [...this.active]) {
      const mayKeep = [...slot.started].some(({ message }) => message.keepsWorker);
      const isNeeded = this.silentMs > ackWait || (isWanted && !mayKeep);
      const stalledMs = crew.clock.now() - stalledSince(slot);
      if (slot.id === INHERITED ? stalledMs >= 0 : isNeeded && stalledMs >= ackWait)
        crew.relay.evict(slot, 'nobody takes its results', grace);
    }
  }
}

/** Returns the tasks that the next controller must wait for. One that was aborted matters only for its key. */
function bequeath(batch: Batch): readonly TaskName[] {
  const { names = [], hasKeys } = batch.message;
  const awaited = openPositions(batch).filter((at) => hasKeys || !batch.aborted?.has(at));
  batch.inherited = awaited.map((at) => itemAt(names, at));
  return batch.inherited;
}
