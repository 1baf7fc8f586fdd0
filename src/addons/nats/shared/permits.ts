import { createHash } from 'node:crypto';
import { DeadlineTimer } from '../../../pool/extension.js';
import type { LogConfig } from './claim-log.js';
import { ClaimReplica, type Statement } from './claim-replica.js';
import type { Claim, Limit } from './claim-table.js';

/** Claims are repeated so often within `ackWait`. */
const RENEWALS = 4;
const MAX_NAME_LENGTH = 64;

/** A claim of this controller. It is `asked` until its place in the line is known. */
export interface Permit {
  claim: Claim;
  state: 'asked' | 'waiting' | 'granted' | 'used' | 'released';
  readonly limit: Limit;
}

export interface PermitsConfig extends LogConfig {
  readonly ackWait: number;
  readonly stopTimeout: number;
  /** Returns the limit of a kind of resource, if this controller has one. */
  limitOf(resource: string): Limit | undefined;
  heard(statement: Statement): void;
  /** These permits are no longer `asked`, or were granted. */
  decided(permits: Iterable<Permit>): void;
  ticked(): void;
}

/** Returns a name of limited length, which begins with the kind of the resource. */
export const resourceOf = (kind: 'key' | 'id', name: string): string =>
  name.length > MAX_NAME_LENGTH
    ? `${kind}#${createHash('sha256').update(name, 'utf16le').digest('base64')}`
    : `${kind} ${name}`;

/** Fair semaphores and rate limits that all controllers of a pool share. */
export class Permits {
  readonly replica: ClaimReplica;
  private readonly config: PermitsConfig;
  private readonly own = new Map<string, Permit>();
  private readonly expiry: DeadlineTimer;
  private readonly tickMs: number;
  private decided = new Set<Permit>();
  private count = 0;

  constructor(config: PermitsConfig) {
    this.config = config;
    this.tickMs = config.ackWait / RENEWALS;
    this.expiry = new DeadlineTimer(config.connector.clock, () => void this.decide(false));
    this.replica = new ClaimReplica(config, {
      heard: (statement, isOwn) => this.heard(statement, isOwn),
      read: (isOwn) => this.decide(isOwn),
      rebuilt: () => {
        for (const permit of [...this.own.values()]) this.claimAgain(permit);
      },
    });
    this.replica.log.timers.every(this.tickMs, () => this.tick());
  }

  /** Whether others cannot have taken this controller for dead. Only then may a permit be used. */
  get areValid(): boolean {
    return this.own.size === 0 || this.config.connector.clock.now() - this.replica.currentAt < this.config.ackWait;
  }

  /** @param attempts - how many it may count against the rate */
  ask(resource: string, attempts = 1, isPassive = false): Permit {
    const { ackWait, stopTimeout } = this.config;
    const limit = this.config.limitOf(resource) as Limit;
    // By then the hosts have noticed the death of this controller, and have ended its tasks.
    const leaseMs = ackWait + 2 * this.tickMs + stopTimeout;
    const claim = {
      id: '',
      resource,
      weight: limit.rate ? attempts : 0,
      perMs: limit.rate?.perMs ?? 0,
      leaseMs,
      isPassive,
    };
    const permit: Permit = { claim, state: 'asked', limit };
    this.lineUp(permit);
    return permit;
  }

  use(permit: Permit, attempts = 1): void {
    const { id, resource, weight, perMs } = permit.claim;
    permit.state = 'used';
    if (weight === 0) return;
    permit.claim = { ...permit.claim, weight: 0 };
    // The time of day is rounded down.
    const until = this.config.connector.timeOfDay() + 1 + perMs;
    this.replica.log.say({ type: 'use', usage: { id, resource, weight: attempts, until } });
  }

  release(permit: Permit): void {
    const { id } = permit.claim;
    permit.state = 'released';
    if (this.own.delete(id)) this.replica.log.say({ type: 'end', id });
  }

  /** Whether a claim waits for the resource of this permit. */
  isContended({ claim, limit }: Permit): boolean {
    const { table } = this.replica;
    return table.lineOf(claim.resource).size > table.granted(claim.resource, limit).length;
  }

  /** Releases all permits. Those in use are left to lapse if their tasks may go on. */
  close(mayGoOn: boolean, ms: number, done: () => void): void {
    for (const permit of this.own.values()) if (!mayGoOn || permit.state !== 'used') this.release(permit);
    this.own.clear();
    this.expiry.disarm();
    this.replica.log.close(ms, done);
  }

  private lineUp(permit: Permit): void {
    permit.claim = { ...permit.claim, id: `${this.config.controller}.${this.count++}` };
    permit.state = 'asked';
    this.own.set(permit.claim.id, permit);
    this.repeat(permit);
  }

  private repeat({ claim }: Permit): void {
    if (this.replica.isComplete) this.replica.log.say({ type: 'claim', claim });
  }

  /** Handles a permit that has lost its place. */
  private claimAgain(permit: Permit): void {
    if (permit.state === 'used') return this.repeat(permit);
    this.release(permit);
    this.lineUp(permit);
  }

  private heard(statement: Statement, isOwn: boolean): void {
    const placed = statement.type === 'claim' && this.own.get(statement.claim.id);
    if (placed && placed.state === 'asked') {
      placed.state = 'waiting';
      this.decided.add(placed);
    }
    const lapsed = statement.type === 'end' && this.own.get(statement.id);
    if (lapsed) this.claimAgain(lapsed);
    if (!isOwn) this.config.heard(statement);
  }

  private decide(isRenewed: boolean): void {
    const { config, own, decided } = this;
    const { table, isComplete } = this.replica;
    const timeOfDay = config.connector.timeOfDay();
    table.expire(timeOfDay);
    for (const resource of isComplete && own.size > 0 ? table.changed : []) {
      const limit = config.limitOf(resource);
      for (const id of limit ? table.granted(resource, limit) : []) {
        const permit = own.get(id);
        if (permit?.state !== 'waiting') continue;
        permit.state = 'granted';
        decided.add(permit);
      }
    }
    table.changed.clear();
    this.decided = new Set();
    const { nextExpiry } = table;
    if (own.size > 0 && nextExpiry !== undefined)
      this.expiry.arm(config.connector.clock.now() + Math.min(this.tickMs, nextExpiry - timeOfDay));
    if (decided.size > 0 || isRenewed) config.decided(decided);
  }

  private tick(): void {
    if (!this.replica.tick(this.tickMs, this.own.size > 0)) return;
    for (const permit of this.own.values()) this.repeat(permit);
    this.config.ticked();
  }
}
