import type { SchedulerLike } from 'rxjs';
import type { Broker } from '../../../base/contract/broker.js';
import { describeThrown } from '../../../base/errors/describe-thrown.js';
import { Channel } from '../protocol/channel.js';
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
import { allControllers, allHosts, oneController, oneHost, parseSessionId } from '../protocol/subjects.js';
import { Timers } from '../protocol/timers.js';
import { versionWarning } from '../protocol/version-warning.js';
import { RemoteHost } from './remote-host.js';

/** So many ended sessions are remembered, so that a late packet does not begin one again. */
const REMEMBERED = 10_000;
const DELIVERY_POLL_MS = 10;

export interface RegistryConfig {
  readonly broker: Broker;
  readonly clock: SchedulerLike;
  readonly pool: string;
  readonly terms: Terms;
  readonly hostTimeout: number;
  /** False while the silence of a host proves nothing. */
  canJudge(): boolean;
  receive(host: RemoteHost, message: UpMessage, bytes: number, position: number): void;
  printed(message: LogMessage): void;
  changed(host: RemoteHost): void;
  failed(host: RemoteHost, failure: HostFailure): void;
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
  private arrivals = 0;
  private farewell: { readonly parting: Parting; done: (() => void) | undefined } | undefined;

  constructor(config: RegistryConfig) {
    const { broker, clock, pool, terms } = config;
    this.config = config;
    this.timers = new Timers(clock);
    const listener = packetListener<HostNotice>(
      (notice) => this.noticed(notice),
      (packet) => this.receive(packet, 0),
      versionWarning(pool),
    );
    broker.subscribe(allControllers(pool), listener);
    broker.subscribe(oneController(pool, terms.controller), listener);
    const hasServer = serverCheck(broker);
    this.timers.every(terms.heartbeatMs, () => this.tick(hasServer()));
    this.announce();
  }

  /** Takes a packet of a host, with its position if it came through a stream. */
  receive(packet: Packet, position: number): void {
    this.heardFrom(packet.session, position > 0)?.channel.receive(packet, position);
  }

  reconnected(): void {
    for (const host of this.hosts.values()) host.silentMs = silenceAfterOutage(this.config.terms.ackWait);
    this.announce();
  }

  /** Calls `done` when the hosts have all that was sent to them, or once `isUrgent`, or after `ms`. */
  whenDelivered(ms: number, isUrgent: () => boolean, done: () => void): void {
    const isDelivered = [...this.hosts.values()].every(({ channel, isOverdue }) => isOverdue || channel.backlog === 0);
    if (isDelivered || ms <= 0 || isUrgent()) return done();
    this.timers.after(DELIVERY_POLL_MS, () => this.whenDelivered(ms - DELIVERY_POLL_MS, isUrgent, done));
  }

  /** Says goodbye, and calls `done` when each host has answered or fallen silent. */
  part(parting: Parting, done: () => void): void {
    this.farewell = { parting, done };
    // Sends the aborts that wait in the channels: they carry the reason. If they get lost, the host gives its own.
    if (parting.how === 'over') for (const { channel } of this.hosts.values()) channel.whenConfirmed(() => undefined);
    this.announce();
    for (const host of [...this.hosts.values()]) {
      host.channel.close();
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

  private finishIfAlone(): void {
    const done = this.farewell?.done;
    if (!this.farewell || !done || this.hosts.size > 0) return;
    this.farewell.done = undefined;
    this.timers.stop();
    done();
  }

  private announce(subject = allHosts(this.config.pool)): void {
    const { terms, broker, canJudge } = this.config;
    const parting = this.farewell?.parting;
    if (parting) broker.publish(subject, writeNotice<ControllerNotice>({ type: 'part', terms, parting }));
    else if (canJudge()) broker.publish(subject, writeNotice<ControllerNotice>({ type: 'invite', terms }));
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
    if (before && terms.run && !isStored) return void Object.assign(before, { silentMs: 0 });
    if (before) this.end(before, terms.run ? undefined : 'gave up its tasks');
    if (this.farewell) return undefined;
    const channel: RemoteHost['channel'] = new Channel({
      broker,
      clock,
      session,
      subject: oneHost(pool, hostId),
      receive: (message, bytes, position) => this.config.receive(host, message, bytes, position),
      unreadable: (error) => this.end(host, `sent a message that cannot be read (${describeThrown(error)})`),
    });
    const host = new RemoteHost(++this.arrivals, session, hostId, channel);
    channel.open();
    this.sessions.set(session, host);
    this.hosts.set(hostId, host);
    this.shareLimit();
    return host;
  }

  private shareLimit(): void {
    // Stored answers come through one reader, with the flow control of the server.
    if (!this.config.terms.run) for (const { channel } of this.hosts.values()) channel.shareAmong(this.hosts.size);
  }

  private setOverdue(host: RemoteHost, isOverdue: boolean): void {
    host.isOverdue = isOverdue;
    host.report();
    this.config.changed(host);
  }

  private tick(hasServer: boolean): void {
    const { terms, hostTimeout, canJudge } = this.config;
    this.announce();
    this.shareLimit();
    if (!this.farewell && !(hasServer && canJudge())) return;
    for (const host of [...this.hosts.values()]) {
      host.silentMs += terms.heartbeatMs;
      if (host.silentMs >= Math.min(hostTimeout, terms.ackWait / 2)) this.config.doubted(host);
      if (host.silentMs >= (this.farewell ? hostTimeout : terms.ackWait)) this.end(host, 'went away');
      else if (host.silentMs >= hostTimeout && !host.isOverdue) this.setOverdue(host, true);
    }
  }
}
