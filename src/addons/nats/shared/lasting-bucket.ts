import type {
  Broker,
  BrokerBucket,
  BucketEntry,
  BucketLimits,
  Reply,
  StreamFault,
} from '../../../base/contract/broker.js';
import { ConnectionError, StorageFullError } from '../nats-errors.js';
import type { Timers } from '../protocol/timers.js';

const RETRY_MS = 100;
/** How long the server may be reachable and yet store nothing. */
const GIVE_UP_MS = 30_000;
const MIN_BYTES = 2 ** 20;

export interface BucketUser {
  readonly broker: Broker;
  readonly timers: Timers;
  now(): number;
  failed(error: unknown): void;
}

/** A bucket that is made when it is missing, with requests that are repeated while the server does not answer. */
export class LastingBucket {
  maxBytes: number;
  private readonly user: BucketUser;
  private readonly name: string;
  private readonly limits: BucketLimits;
  private readonly bucket: BrokerBucket;
  private readonly retries: (() => void)[] = [];

  constructor(user: BucketUser, name: string, limits: BucketLimits) {
    this.user = user;
    this.name = name;
    this.limits = limits;
    this.maxBytes = limits.maxBytes;
    this.bucket = user.broker.bucket(name);
  }

  open(done: () => void): void {
    this.insist<void>((reply) => this.create(reply), done);
  }

  get(key: string, done: (entry: BucketEntry | undefined) => void): void {
    this.insist((reply) => this.bucket.get(key, reply), done);
  }

  /** Answers with undefined if the key has another revision. That may be the work of a try whose reply was lost. */
  update(key: string, bytes: Uint8Array, revision: number, done: (revision?: number) => void, full?: () => void): void {
    const attempt = (reply: Reply<number | undefined>): void =>
      this.bucket.update(key, bytes, revision, (...answer) => {
        if (answer[0]?.kind === 'conflict') reply(undefined, undefined);
        else if (answer[0]?.kind === 'full' && full) full();
        else reply(...answer);
      });
    this.insist(attempt, done);
  }

  /** If it fails, the value stays until it expires. */
  delete(key: string): void {
    this.bucket.delete(key, () => undefined);
  }

  private create(reply: Reply<void>): void {
    const { maxBytes } = this;
    this.bucket.create({ ...this.limits, maxBytes }, (...[fault, room]) => {
      if (fault && (fault.kind !== 'full' || maxBytes <= MIN_BYTES)) return reply(fault);
      this.maxBytes = room ?? maxBytes / 4;
      if (fault) this.create(reply);
      else reply(undefined, undefined);
    });
  }

  private insist<V>(request: (reply: Reply<V>) => void, done: (value: V) => void, failingSince?: number): void {
    const { broker, timers, now } = this.user;
    request((...[fault, value]) => {
      if (!fault) return done(value);
      const since = broker.isConnected ? (failingSince ?? now()) : undefined;
      if (fault.kind === 'refused' || now() - (since ?? now()) > GIVE_UP_MS) return this.fail(fault);
      if (this.retries.push(() => this.insist(request, done, since)) > 1) return;
      // A write cannot tell whether the bucket is still there.
      timers.after(RETRY_MS, () =>
        this.create((...[again]) => {
          if (again?.kind === 'full') this.fail(again);
          else for (const retry of this.retries.splice(0)) retry();
        }),
      );
    });
  }

  private fail({ kind, message }: StreamFault): void {
    const text = `the bucket ${this.name}, which the option shared needs, cannot be used: ${message}`;
    this.user.failed(kind === 'full' ? new StorageFullError(`storage full: ${text}`) : new ConnectionError(text));
  }
}
