import { Buffer } from 'node:buffer';
import { createHash } from 'node:crypto';
import type { Broker, Connector } from '../../../base/contract/broker.js';
import { limitChanges } from '../protocol/subjects.js';
import { Timers } from '../protocol/timers.js';
import { ClaimShard, MAX_TICK_MS, type Permit, type ShardUser } from './claim-shard.js';
import { type Claim, granted, type Limit, lineOf } from './claim-table.js';
import { LastingBucket } from './lasting-bucket.js';
import { OutcomeStore } from './outcome-store.js';

/** The bucket has so many keys, however many resources come and go: one for each value of a byte. */
const SHARDS = 256;
const BUCKET_BYTES = 2 ** 24;
/** Claims are renewed so often within `ackWait`. */
const RENEWALS = 4;
/** A notice has the key, whether it asks for a turn, and then its milliseconds, or the revision and the value. */
const NOTICE_BYTES = 8;

export interface PermitsConfig {
  readonly connector: Connector;
  readonly pool: string;
  readonly controller: string;
  readonly replicas: number;
  readonly hasIds: boolean;
  readonly ackWait: number;
  /** How long a task may go on after its host has aborted it. */
  readonly grace: number;
  /** Returns the limit of a kind of resource, if this controller has one. */
  limitOf(resource: string): Limit | undefined;
  /** Sees the claims of a value that has changed, before any is granted. */
  heard(claims: readonly Claim[]): void;
  /** These permits are no longer `asked`, or were granted. */
  decided(permits: Iterable<Permit>): void;
  ticked(): void;
  failed(error: unknown): void;
}

/** Returns a short name, which begins with the kind of the resource. */
export const resourceOf = (kind: 'key' | 'id', name: string): string =>
  kind + createHash('sha256').update(name, 'utf16le').digest().toString('base64url', 0, 15);

/** Fair semaphores and rate limits that all controllers of a pool share, in a key-value bucket. */
export class Permits {
  outcomes: OutcomeStore | undefined;
  private readonly config: PermitsConfig;
  private readonly shards: readonly ClaimShard[];
  private readonly timers: Timers;
  private readonly tickMs: number;
  private broker: Broker | undefined;
  private closed: (() => void) | undefined;
  private count = 0;

  constructor(config: PermitsConfig) {
    this.config = config;
    this.tickMs = Math.min(MAX_TICK_MS, config.ackWait / RENEWALS);
    this.timers = new Timers(config.connector.clock);
    this.shards = Array.from({ length: SHARDS }, (_, key) => new ClaimShard(key, config.connector));
    this.timers.every(this.tickMs, () => {
      for (const shard of this.shards) shard.tick(this.tickMs);
      if (this.broker?.isConnected && !this.closed) config.ticked();
    });
  }

  /** Whether others cannot have taken this controller for dead. Only then may a permit be used. */
  get areValid(): boolean {
    const since = this.config.connector.clock.now() - this.config.ackWait;
    return this.shards.every(
      ({ own, renewedAt }) =>
        own.size === 0 || renewedAt > since || [...own.values()].every(({ state }) => state === 'asked'),
    );
  }

  connect(broker: Broker): void {
    const { pool, replicas, connector, hasIds } = this.config;
    const failed = (error: unknown): void => {
      this.broker = undefined;
      if (this.closed) this.closed();
      else this.config.failed(error);
    };
    const user = { broker, timers: this.timers, now: () => connector.clock.now(), failed };
    const bucket = new LastingBucket(user, `RG_${pool}_LIMITS`, { replicas, maxBytes: BUCKET_BYTES, ttlMs: 0 });
    // A watcher of the bucket would do for the values, but can fall silent for minutes.
    broker.subscribe(limitChanges(pool), (bytes) => {
      const head = Buffer.from(bytes.subarray(0, NOTICE_BYTES));
      const shard = this.shards[head.readUInt8()];
      if (head.readUInt8(1)) shard?.giveWay(head.readUIntBE(2, 6));
      else shard?.heard({ revision: head.readUIntBE(2, 6), bytes: bytes.subarray(NOTICE_BYTES) });
    });
    const announce = (key: number, number: number, value?: Uint8Array): void => {
      const head = Buffer.from([key, value ? 0 : 1, 0, 0, 0, 0, 0, 0]);
      head.writeUIntBE(number, 2, 6);
      broker.publish(limitChanges(pool), value ? Buffer.concat([head, value]) : head);
    };
    const shardUser: ShardUser = {
      bucket,
      maxValueBytes: broker.maxMessageBytes,
      soon: (work) => broker.soon(work),
      stored: (key, { revision, bytes }, spent) => {
        announce(key, revision, bytes);
        for (const answer of spent) this.outcomes?.delete(answer);
      },
      takeTurn: (key, ms) => announce(key, Math.ceil(ms)),
      heard: (claims) => this.closed || this.config.heard(claims),
      decided: (permits, isRenewed) => {
        if (this.closed) this.closeIfIdle();
        else if (permits.size > 0 || isRenewed) this.config.decided(permits);
      },
    };
    bucket.open(() => {
      this.broker = broker;
      if (hasIds) this.outcomes = new OutcomeStore(user, pool, replicas, () => this.closeIfIdle());
      for (const shard of this.shards) shard.start(shardUser);
    });
  }

  reconnected(): void {
    for (const shard of this.shards) shard.reconnected();
  }

  /** Lets the claims of these controllers lapse at once. No task of theirs may be running. */
  revoke(controllers: readonly string[]): void {
    for (const shard of this.shards) shard.gone = controllers;
  }

  owns(claim: string): boolean {
    return claim.startsWith(`${this.config.controller}.`);
  }

  lineOf(resource: string): Claim[] {
    return lineOf(this.shardOf(resource).table, resource);
  }

  /** @param attempts - how many it may count against the rate */
  ask(resource: string, attempts = 1, isPassive = false): Permit {
    const { controller, ackWait, grace } = this.config;
    const limit = this.config.limitOf(resource) as Limit;
    const claim = {
      id: `${controller}.${this.count++}`,
      resource,
      weight: limit.rate ? attempts : 0,
      perMs: limit.rate?.perMs ?? 0,
      // By then the hosts have noticed the death of this controller, and have ended its tasks.
      leaseMs: ackWait + 2 * this.tickMs + grace,
      beat: 0,
      isPassive,
    };
    const permit: Permit = { claim, state: 'asked', limit };
    const shard = this.shardOf(resource);
    shard.own.set(claim.id, permit);
    shard.writeSoon();
    return permit;
  }

  use(permit: Permit, attempts = 1): void {
    const { resource, weight, perMs } = permit.claim;
    permit.state = 'used';
    if (weight === 0) return;
    // The time of day is rounded down.
    permit.usage = { weight: attempts, until: this.config.connector.timeOfDay() + 1 + perMs };
    // Until then its claim counts in its place, so a short task saves a write.
    this.shardOf(resource).writeWithin(Math.floor(perMs / 2));
  }

  release(permit: Permit): void {
    permit.state = 'released';
    this.shardOf(permit.claim.resource).writeSoon();
  }

  /** Whether a claim waits for the resource of this permit. */
  isContended({ claim: { resource }, limit }: Permit): boolean {
    const { table } = this.shardOf(resource);
    const now = this.config.connector.timeOfDay();
    return lineOf(table, resource).length > granted(table, [[resource, limit]], now).length;
  }

  /** Releases all permits, and stops once that is stored, or after `ms`. Those in use are left to lapse if their tasks may go on. */
  close(mayGoOn: boolean, ms: number, done: () => void): void {
    this.closed = () => {
      this.closed = () => undefined;
      this.timers.stop();
      for (const shard of this.shards) shard.stop();
      done();
    };
    for (const permit of this.shards.flatMap(({ own }) => [...own.values()]))
      if (!this.outcomes?.unsent.has(permit) && (!mayGoOn || permit.state !== 'used')) this.release(permit);
    if (ms === 0 || !this.broker?.isConnected) return this.closed();
    this.timers.after(ms, () => this.closed?.());
    this.closeIfIdle();
  }

  private closeIfIdle(): void {
    if (this.closed && !this.outcomes?.unsent.size && this.shards.every(({ isIdle }) => isIdle)) this.closed();
  }

  private shardOf(resource: string): ClaimShard {
    return this.shards[Buffer.from(resource.slice(-4), 'base64url').readUInt8()] as ClaimShard;
  }
}
