import { warn } from '#platform';
import { ReplacedError } from '../nats-errors.js';
import { readPacket } from '../protocol/packet.js';
import type { Lead } from './leader-election.js';
import { LAG_MS, RETRY_MS, type RunStore } from './run-store.js';
import { recordPackets, type StateRecord } from './state-record.js';

/** Records that a snapshot has replaced are deleted when there are so many. */
const PURGE_AFTER = 64;
/** So many late renewals in a row are no outage, but a line that is too slow. */
const LATE_RENEWALS = 5;

/** Writes the records of the leader, one at a time. Each renews its lease. */
export class LeaderLease {
  readonly standbys: Set<string>;
  isStorageFull = false;
  isDeleted = false;
  private readonly store: RunStore;
  private readonly id: string;
  private readonly lead: Lead;
  private last: number;
  private renewedAt: number;
  /** Until when this controller has heard from the server without a break since then. */
  private awakeUntil: number;
  private lateRenewals = 0;
  private snapshotAt = 0;
  private purgedBefore = 0;
  private bytesSincePurge = Number.POSITIVE_INFINITY;
  private behindSince: number | undefined;

  constructor(store: RunStore, id: string, lead: Lead) {
    this.store = store;
    this.id = id;
    this.lead = lead;
    this.last = lead.info.last;
    this.renewedAt = lead.claimedAt;
    this.awakeUntil = lead.claimedAt;
    this.standbys = new Set(lead.record.standbys);
  }

  /** Whether no other controller can have taken the lead. False after a long silence, as that of a suspended process. */
  get isCertain(): boolean {
    return this.now - this.renewedAt < this.store.options.leaseTimeout;
  }

  /** Call this when the server has answered. A connection that looks open proves nothing. */
  heard(): void {
    if (this.wasAwake) this.awakeUntil = this.now;
  }

  private get wasAwake(): boolean {
    return this.now - Math.max(this.renewedAt, this.awakeUntil) < this.store.options.leaseTimeout;
  }

  /** Stores a record. If that cannot be done, the store is told why and `done` is not called. */
  write(news: Partial<StateRecord>, done: () => void): void {
    const { store, lead, last: before } = this;
    const record = { ...lead.record, standbys: [...this.standbys], writtenAt: store.connector.timeOfDay(), ...news };
    const packets = recordPackets(record, this.id, before, store.broker.maxMessageBytes);
    const next = (): void => {
      const packet = packets[this.last - before];
      if (packet) return this.append(packet, next);
      if (record.checkpoint?.isSnapshot) this.snapshotAt = before + 1;
      this.purge();
      done();
    };
    next();
  }

  private get now(): number {
    return this.store.connector.clock.now();
  }

  private append(packet: Uint8Array, done: () => void): void {
    const { store, now: beganAt, isCertain } = this;
    const stored = (): void => {
      this.last++;
      this.renewedAt = beganAt;
      this.warnIfAlwaysLate();
      this.bytesSincePurge += packet.length;
      this.behindSince = undefined;
      done();
    };
    const attempt = (): void =>
      store.appendState(packet, this.last, (...[fault]) => {
        this.isStorageFull = fault?.kind === 'full';
        if (this.isStorageFull) this.purge();
        if (!fault) stored();
        else if (fault.kind === 'refused') store.fail(store.state, fault);
        else this.verify(stored, () => store.timers.after(RETRY_MS, attempt));
      });
    if (isCertain) attempt();
    else this.verify(stored, attempt);
  }

  private warnIfAlwaysLate(): void {
    const { name, leaseTimeout } = this.store.options;
    this.lateRenewals = this.isCertain ? 0 : this.lateRenewals + 1;
    if (this.lateRenewals === LATE_RENEWALS)
      warn(
        `the pool ${name} is held up, because the server takes too long to renew its lease: raise leaseTimeout, which is ${leaseTimeout} ms`,
      );
  }

  /** Finds out what follows the last message that is known to be stored: one whose reply was lost, nothing, or another leader. */
  private verify(stored: () => void, missing: () => void): void {
    const { store } = this;
    const replaced = (): void =>
      store.failed(new ReplacedError('another controller has taken this run over: this one was silent for too long'));
    store.info(store.state, (info) => {
      if (info?.created !== this.lead.info.created) {
        // While this controller was away, another one may have finished the run.
        this.isDeleted = this.standbys.size > 0 ? this.isCertain : this.wasAwake;
        if (this.isDeleted) return store.deleted(store.state);
        const why = 'another controller has taken this run over and ended it, or the server has lost the stream';
        return store.failed(new ReplacedError(`${store.state.name} has gone while this controller was silent: ${why}`));
      }
      if (info.last > this.last + 1) return replaced();
      if (info.last < this.last) this.behindSince ??= this.now;
      if (this.now - (this.behindSince ?? this.now) > LAG_MS) return store.lostMessages(store.state);
      if (info.last <= this.last) return missing();
      let isAnswered = false;
      const answer = (then: () => void): void => {
        if (isAnswered) return;
        isAnswered = true;
        unfollow();
        then();
      };
      const unfollow = store.state.follow(info.last, (_, bytes) =>
        answer(readPacket(bytes)?.session === this.id ? stored : replaced),
      );
      store.timers.after(store.options.leaseTimeout, () => answer(missing));
    });
  }

  private purge(): void {
    const { snapshotAt: before, purgedBefore } = this;
    const isWorthIt = before - purgedBefore >= PURGE_AFTER || this.bytesSincePurge >= this.lead.info.maxBytes / 8;
    if (before <= purgedBefore || !(isWorthIt || this.isStorageFull)) return;
    this.store.state.purge(before, (...[fault]) => {
      if (fault) return;
      this.purgedBefore = before;
      this.bytesSincePurge = 0;
    });
  }
}
