import type { SchedulerLike } from 'rxjs';
import type { Broker, BrokerStream, StreamFault } from '../../../base/contract/broker.js';
import { describeThrown } from '../../../base/errors/describe-thrown.js';
import { ConnectionError } from '../nats-errors.js';
import { Channel } from '../protocol/channel.js';
import { Mailbox } from '../protocol/mailbox.js';
import type {
  ControllerNotice,
  HostFailure,
  HostNotice,
  LogMessage,
  Parting,
  Terms,
  Unreadable,
  UpMessage,
} from '../protocol/messages.js';
import { type Packet, packetListener, writeNotice } from '../protocol/packet.js';
import { serverCheck, silenceAfterOutage } from '../protocol/server-outages.js';
import {
  allControllers,
  allHosts,
  oneController,
  oneHost,
  parseSessionId,
  repliesTo,
  requestsTo,
} from '../protocol/subjects.js';
import { Timers } from '../protocol/timers.js';
import { versionWarning } from '../protocol/version-warning.js';
import { keepStream } from './keep-stream.js';
import { RemoteHost } from './remote-host.js';

/** So many ended sessions are remembered, so that a late packet does not begin one again. */
const REMEMBERED = 10_000;
const DELIVERY_POLL_MS = 10;
/** An election of the servers takes less. */
const STALLED_MS = 15_000;

export interface RegistryConfig {
  readonly broker: Broker;
  readonly clock: SchedulerLike;
  readonly pool: string;
  readonly terms: Terms;
  readonly hostTimeout: number;
  /** False while no host may be taken for dead. */
  canJudge(): boolean;
  receive(host: RemoteHost, message: UpMessage, bytes: number, position: number): void;
  printed(message: LogMessage): void;
  changed(host: RemoteHost): void;
  failed(host: RemoteHost, failure: HostFailure): void;
  /** A stream of the pool cannot be used. */
  broken(error: ConnectionError): void;
  warn(message: string): void;
  /** The host may be dead, or has turned out to be alive. */
  doubted(host: RemoteHost): void;
  trusted(host: RemoteHost): void;
  /** The session has ended: by a loss for this reason, or in order. */
  ended(host: RemoteHost, reason: string | undefined): void;
}

/** Invites hosts, keeps a session with each, and notices when one falls silent. */
export class HostRegistry {
  /** By the id of the host. */
  readonly hosts: Map<string, RemoteHost> = new Map();
  private readonly sessions = new Map<string, RemoteHost>();
  private readonly expired = new Set<string>();
  private readonly config: RegistryConfig;
  private readonly timers: Timers;
  private mailbox: Mailbox | undefined;
  /** The streams of the pool that are not known to exist, with the reason. */
  private readonly missing = new Map<string, StreamFault | undefined>();
  private stalledMs = 0;
  private arrivals = 0;
  private farewell: { readonly parting: Parting; done: (() => void) | undefined } | undefined;

  constructor(config: RegistryConfig) {
    const { broker, clock, pool, terms } = config;
    this.config = config;
    this.timers = new Timers(clock);
    const listener = packetListener<HostNotice>((notice) => this.noticed(notice), versionWarning(pool));
    broker.subscribe(allControllers(pool), listener);
    broker.subscribe(oneController(pool, terms.controller), listener);
    const hasServer = serverCheck(broker);
    this.timers.every(terms.heartbeatMs, () => this.tick(hasServer()));
    this.keep(requestsTo(broker, pool, terms.controller), () => undefined);
    if (terms.run) return;
    const stream = repliesTo(broker, pool, terms.controller);
    this.keep(stream, () => {
      this.mailbox ??= new Mailbox({ stream, clock, receive: (...packet) => this.receive(...packet) });
    });
  }

  /** Takes a packet of a host, with its position in the stream. */
  receive(packet: Packet, position: number): void {
    const host = this.heardFrom(packet.session, true);
    if (!this.farewell) host?.channel.receive(packet, position);
  }

  reconnected(): void {
    for (const host of this.hosts.values())
      host.silentMs = silenceAfterOutage(this.config.terms.ackWait, host.silentMs);
    this.announce();
  }

  /** Calls `done` when all that was sent to the hosts is stored, or once `isUrgent`, or after `ms`. */
  whenDelivered(ms: number, isUrgent: () => boolean, done: () => void): void {
    const isDelivered = [...this.hosts.values()].every(({ channel, isOverdue }) => isOverdue || channel.backlog === 0);
    if (isDelivered || ms <= 0 || isUrgent()) return done();
    this.timers.after(DELIVERY_POLL_MS, () => this.whenDelivered(ms - DELIVERY_POLL_MS, isUrgent, done));
  }

  /** Says goodbye, and calls `done` when each host has answered or fallen silent. */
  part(parting: Parting, done: () => void): void {
    this.farewell = { parting, done };
    for (const { channel } of parting.how === 'over' ? this.hosts.values() : []) {
      channel.send({ type: 'over' });
      // Sends at once, with the aborts that wait: they carry the reason. If they get lost, the host gives its own.
      channel.whenConfirmed(() => undefined);
    }
    this.announce();
    for (const host of [...this.hosts.values()]) {
      if (parting.how !== 'over') host.channel.close();
      host.phase = 'stopping';
      host.report();
      if (host.isOverdue) this.end(host, 'went away');
    }
    this.finishIfAlone();
  }

  /** Waits for no host any more. */
  abandon(): void {
    for (const host of [...this.hosts.values()]) this.end(host, undefined);
  }

  end(host: RemoteHost, reason: string | undefined): void {
    if (!this.sessions.delete(host.session)) return;
    this.hosts.delete(host.hostId);
    this.expired.add(host.session);
    if (this.expired.size > REMEMBERED) this.expired.delete(this.expired.values().next().value as string);
    if (reason !== undefined) this.tellExpired(host.session);
    host.channel.close();
    this.config.ended(host, reason);
    this.finishIfAlone();
  }

  private keep(stream: BrokerStream, exists: () => void): void {
    this.missing.set(stream.name, undefined);
    keepStream(stream, this.timers, this.config.warn, (fault) => {
      if (this.farewell) return;
      if (fault) this.refused(stream, fault);
      if (!this.missing.has(stream.name)) return;
      if (fault) return void this.missing.set(stream.name, fault);
      this.missing.delete(stream.name);
      exists();
      this.announce();
    });
  }

  private refused({ name }: BrokerStream, fault: StreamFault | undefined): void {
    if (fault?.kind !== 'refused' || this.farewell) return;
    this.config.broken(new ConnectionError(`the stream ${name} cannot be used: ${fault.message}`));
  }

  /** A stored run watches its results itself. */
  private warnIfStalled(): void {
    const { terms, pool, warn } = this.config;
    const faults = [...this.hosts.values()].map(
      (host) => host.channel.fault?.message ?? (!terms.run && host.storeFault),
    );
    const why = [...this.missing.values()].find(Boolean)?.message ?? faults.find(Boolean);
    const before = this.stalledMs;
    this.stalledMs = why ? before + terms.heartbeatMs : 0;
    if (before < STALLED_MS && this.stalledMs >= STALLED_MS)
      warn(
        `the pool ${pool} waits, because the server does not store its messages (${why}): look in the log of the server`,
      );
  }

  private finishIfAlone(): void {
    const done = this.farewell?.done;
    if (!this.farewell || !done || this.hosts.size > 0) return;
    this.farewell.done = undefined;
    this.timers.stop();
    this.mailbox?.close();
    done();
  }

  private announce(subject = allHosts(this.config.pool)): void {
    const { terms, broker, canJudge } = this.config;
    const parting = this.farewell?.parting;
    if (parting) broker.publish(subject, writeNotice<ControllerNotice>({ type: 'part', terms, parting }));
    else if (canJudge() && this.missing.size === 0)
      broker.publish(subject, writeNotice<ControllerNotice>({ type: 'invite', terms }));
  }

  private tellExpired(session: string): void {
    const { broker, pool } = this.config;
    // Tasks that are kept for the next controller must go on.
    if (this.farewell) return;
    broker.publish(
      oneHost(pool, parseSessionId(session).hostId),
      writeNotice<ControllerNotice>({ type: 'expired', session }),
    );
  }

  private noticed(notice: HostNotice): void {
    if (notice.type === 'log') return this.config.printed(notice);
    if (notice.type === 'available') {
      if (!this.farewell) this.announce(oneHost(this.config.pool, notice.hostId));
      return;
    }
    if (notice.type === 'parted') return this.parted(notice.session, notice.unreadable);
    const host = this.heardFrom(notice.session, false);
    if (!host) return this.expired.has(notice.session) ? this.tellExpired(notice.session) : undefined;
    if (notice.type === 'failed') return this.config.failed(host, notice);
    const { room, confirmed, storeFault } = notice;
    const details = { ...notice.details, labels: host.details.labels };
    Object.assign(host, { room, confirmed, storeFault, details, mayYield: true });
    this.config.changed(host);
  }

  private parted(session: string, unreadable: Unreadable | undefined): void {
    const host = this.sessions.get(session);
    if (!host) return;
    host.innocent = unreadable?.innocent ?? [];
    const reason = unreadable ? `could not read a message (${unreadable.error})` : 'gave up its tasks';
    this.end(host, this.farewell ? undefined : reason);
  }

  private heardFrom(session: string, isStored: boolean): RemoteHost | undefined {
    const host = this.sessions.get(session) ?? this.begin(session, isStored);
    if (!host) return undefined;
    // What was stored before an outage does not show that the host is back.
    host.silentMs = isStored ? Math.min(0, host.silentMs) : 0;
    if (host.isOverdue) this.setOverdue(host, false);
    if (host.withheld > 0) this.config.trusted(host);
    return host;
  }

  private begin(session: string, isStored: boolean): RemoteHost | undefined {
    if (this.farewell || this.expired.has(session)) return undefined;
    const { broker, clock, pool, terms } = this.config;
    const { hostId } = parseSessionId(session);
    const before = this.hosts.get(hostId);
    // What the host has stored in its last session must be read first.
    if (before && !isStored) return void Object.assign(before, { silentMs: 0 });
    if (before) this.end(before, terms.run ? undefined : 'gave up its tasks');
    if (this.farewell) return undefined;
    const stream = requestsTo(broker, pool, hostId);
    const channel: RemoteHost['channel'] = new Channel({
      broker,
      clock,
      session,
      stream,
      receive: (message, bytes, position) => this.config.receive(host, message, bytes, position),
      unreadable: (error) => this.end(host, `sent a message that cannot be read (${describeThrown(error)})`),
      // A stored run ends if its results are lost.
      lost: () => (terms.run ? undefined : this.end(host, 'sent a message that the server has lost')),
      replied: (fault) => this.refused(stream, fault),
    });
    const host = new RemoteHost(++this.arrivals, session, hostId, channel);
    channel.open();
    channel.keepAlive();
    this.sessions.set(session, host);
    this.hosts.set(hostId, host);
    return host;
  }

  private setOverdue(host: RemoteHost, isOverdue: boolean): void {
    host.isOverdue = isOverdue;
    host.report();
    this.config.changed(host);
  }

  private tick(hasServer: boolean): void {
    const { terms, hostTimeout, canJudge } = this.config;
    this.announce();
    if (hasServer) this.warnIfStalled();
    if (!this.farewell && !hasServer) return;
    const mayJudge = this.farewell || canJudge();
    for (const host of [...this.hosts.values()]) {
      // Heartbeats come during an election of the servers, too. So the wait for a dead host runs beside it.
      if (!mayJudge) {
        host.silentMs = Math.max(host.silentMs, silenceAfterOutage(terms.ackWait, host.silentMs + terms.heartbeatMs));
        continue;
      }
      host.silentMs += terms.heartbeatMs;
      if (host.silentMs >= Math.min(hostTimeout, terms.ackWait / 2)) this.config.doubted(host);
      if (host.silentMs >= (this.farewell ? hostTimeout : terms.ackWait)) this.end(host, 'went away');
      else if (host.silentMs >= hostTimeout && !host.isOverdue) this.setOverdue(host, true);
    }
  }
}
