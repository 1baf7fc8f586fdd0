import { ClaimLog, type LogConfig } from './claim-log.js';
import { type Claim, ClaimTable, type Usage } from './claim-table.js';

/** The stream is compacted when it has grown by so much, or by a part of its room. */
const COMPACT_BYTES = 2 ** 20;
/** About what a server adds to a message, and what one row of the table takes. */
const ROW_BYTES = 128;

/** What controllers tell each other. */
export type Statement =
  | { readonly type: 'claim'; readonly claim: Claim }
  | { readonly type: 'use'; readonly usage: Usage }
  | { readonly type: 'end'; readonly id: string }
  /** Says nothing. Who reads it back is up to date. */
  | { readonly type: 'probe' }
  /** Repeats a claim of any controller, for readers that begin after it. */
  | { readonly type: 'copy'; readonly claim: Claim }
  /** The table was copied, so the entries before this position can be deleted. */
  | { readonly type: 'compacted'; readonly before: number }
  /** A piece of the outcome of an id. `at` counts them from 0. */
  | { readonly type: 'outcome'; readonly resource: string; readonly at: number; readonly bytes: Uint8Array }
  /** That outcome is complete, and meant for this claim. */
  | { readonly type: 'answer'; readonly id: string; readonly resource: string; readonly digest: string };

export interface ReplicaEvents {
  /** Sees each statement after the table. */
  heard(statement: Statement, isOwn: boolean): void;
  /** An entry was read. */
  read(isOwn: boolean): void;
  /** The table is complete, for the first time or again. Claims from before have lost their place in it. */
  rebuilt(): void;
}

/** Keeps a copy of the claims of all controllers, ends those of dead ones, and keeps the stream short. */
export class ClaimReplica {
  table: ClaimTable = new ClaimTable();
  readonly log: ClaimLog<Statement>;
  /** The table has all that was stored before this time. */
  currentAt: number = Number.NEGATIVE_INFINITY;
  private readonly config: LogConfig;
  private readonly events: ReplicaEvents;
  /** Set while the table is incomplete: the claims that have ended, of which a copy may still come. */
  private ended: Set<string> | undefined = new Set();
  private isProbing = false;
  private isCompacting = false;
  private grownBytes = 0;
  private compactedAt = 0;

  constructor(config: LogConfig, events: ReplicaEvents) {
    this.config = config;
    this.events = events;
    this.log = new ClaimLog<Statement>(config, {
      entry: (...entry) => this.read(...entry),
      gap: (isNewStream) => this.rebuild(isNewStream),
      overflow: () => this.compact(),
    });
  }

  get isComplete(): boolean {
    return !this.ended;
  }

  /** Counts time. Returns false if the stream has not answered since the last call: then silence proves nothing. */
  tick(ms: number, hasClaims: boolean): boolean {
    const { log, table } = this;
    if (this.isProbing) {
      log.check(ms);
      return false;
    }
    let isInDoubt = hasClaims;
    for (const row of table.claims.values()) {
      const { id, resource, weight, perMs, leaseMs } = row.claim;
      const { silentMs } = row;
      row.silentMs += ms;
      isInDoubt ||= silentMs > 0;
      if (silentMs < leaseMs) continue;
      // It may have been used at the last moment.
      if (weight > 0)
        log.say({ type: 'use', usage: { id, resource, weight, until: this.config.connector.timeOfDay() + perMs } });
      log.say({ type: 'end', id });
    }
    if (isInDoubt) this.probe();
    return true;
  }

  private probe(): void {
    this.isProbing = true;
    this.log.say({ type: 'probe' });
  }

  private rebuild(isNewStream: boolean): void {
    if (isNewStream) {
      this.compactedAt = 0;
      this.copyTable();
    }
    this.table = new ClaimTable();
    this.ended = new Set();
    this.currentAt = Number.NEGATIVE_INFINITY;
    this.probe();
  }

  private read(statements: readonly Statement[], bytes: number, isOwn: boolean, writtenAt: number | undefined): void {
    const { table, log, events } = this;
    this.grownBytes += bytes + ROW_BYTES;
    for (const statement of statements) {
      this.apply(statement, isOwn);
      events.heard(statement, isOwn);
    }
    // Whoever deleted entries had stored the copies before, so they are ahead of this one.
    if (writtenAt !== undefined && (this.isComplete || !this.isProbing)) {
      this.currentAt = writtenAt;
      const { isComplete } = this;
      this.ended = undefined;
      if (!isComplete) events.rebuilt();
      const copyBytes = (table.claims.size + table.usages.size) * ROW_BYTES;
      if (this.grownBytes > Math.min(COMPACT_BYTES, log.maxBytes / 8) + 2 * copyBytes) this.compact();
    }
    events.read(isOwn);
  }

  private apply(statement: Statement, isOwn: boolean): void {
    const { table, ended, log } = this;
    if (statement.type === 'claim') table.add(statement.claim);
    else if (statement.type === 'use') table.use(statement.usage);
    else if (statement.type === 'probe' && isOwn) this.isProbing = false;
    else if (statement.type === 'copy' && ended && !ended.has(statement.claim.id)) table.add(statement.claim);
    else if (statement.type === 'end') {
      table.end(statement.id);
      ended?.add(statement.id);
    } else if (statement.type === 'compacted') {
      if (isOwn) log.purge(Math.min(statement.before, log.position));
      this.isCompacting &&= !isOwn;
      this.compactedAt = log.position;
      this.grownBytes = 0;
    }
  }

  private compact(): void {
    if (this.isCompacting) return;
    this.isCompacting = true;
    this.copyTable();
    // One round behind, so that slow readers seldom miss anything.
    this.log.say({ type: 'compacted', before: this.compactedAt });
  }

  private copyTable(): void {
    for (const { claim } of this.table.claims.values()) this.log.say({ type: 'copy', claim });
    for (const usage of this.table.usages.values()) this.log.say({ type: 'use', usage });
  }
}
