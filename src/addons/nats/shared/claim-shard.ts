import type { BucketEntry, Connector } from '../../../base/contract/broker.js';
import { DeadlineTimer } from '../../../pool/extension.js';
import {
  type Answer,
  addUsage,
  bytesOf,
  type Claim,
  type ClaimTable,
  granted,
  type Limit,
  tableOf,
} from './claim-table.js';
import type { LastingBucket } from './lasting-bucket.js';

/** Claims are renewed at least so often. That also makes up for lost notices. */
export const MAX_TICK_MS = 1_000;
/** No claim is larger, and no four usages. */
const ROW_BYTES = 256;
/** A large value is written less often, with more changes each time. */
const BYTES_PER_MS = 8_192;
/** After so many conflicts in a row, a controller asks the others to wait. A distant one would never win otherwise. */
const MAX_CONFLICTS = 3;
const MAX_TURN_MS = 1_000;
/** After so many writes in a row that found the bucket full, only others can make room. */
const MAX_REFUSALS = 10;

/** A claim of this controller. It is `asked` until its place in the line is known. */
export interface Permit {
  readonly claim: Claim;
  readonly limit: Limit;
  state: 'asked' | 'waiting' | 'granted' | 'used' | 'released';
  /** What it counts against the rate. */
  usage?: { readonly weight: number; readonly until: number };
  /** What it leaves to the claims that have waited for its id. */
  legacy?: { readonly answer: Answer; readonly heirs: readonly string[] };
  /** The outcome that another controller has left to it. It is not granted while that is fetched. */
  inherited?: 'fetching' | 'lost';
}

export interface ShardUser {
  readonly bucket: LastingBucket;
  readonly maxValueBytes: number;
  soon(work: () => void): void;
  /** This controller has stored a value. Nobody needs these outcomes any more. */
  stored(key: number, entry: BucketEntry, spent: Answer[]): void;
  /** Asks all controllers not to write the key for `ms`. 0 ends that. */
  takeTurn(key: number, ms: number): void;
  /** Sees the claims of a value that has changed, before any is granted. */
  heard(claims: readonly Claim[]): void;
  /** These permits have got their place, or were granted. */
  decided(permits: ReadonlySet<Permit>, isRenewed: boolean): void;
}

/**
 * One key of the bucket, with the lines of some resources. A write is a compare-and-set with all that this controller has
 * changed since the last one. It follows from the value and the permits alone, so repeating it does no harm.
 */
export class ClaimShard {
  readonly own: Map<string, Permit> = new Map();
  table: ClaimTable = { claims: [], usages: [] };
  /** When the last write that was stored began. */
  renewedAt: number = Number.NEGATIVE_INFINITY;
  /** Controllers that are known to have no task running. */
  gone: readonly string[] = [];
  private readonly key: number;
  private readonly connector: Connector;
  /** For the end of a usage, or of a wait before the next write. */
  private readonly timer: DeadlineTimer;
  private revision = 0;
  private user: ShardUser | undefined;
  /** For how long each claim has had the same beat, at least. Undefined until the first tick. */
  private silences = new Map<string, { readonly beat: number; ms?: number | undefined }>();
  private beat = 0;
  private conflicts = 0;
  private refusals = 0;
  private nextWriteAt = 0;
  private isBusy = true;
  private isDirty = false;
  private hasAnswered = false;

  constructor(key: number, connector: Connector) {
    this.key = key;
    this.connector = connector;
    this.timer = new DeadlineTimer(connector.clock, () => void this.decide());
  }

  get isIdle(): boolean {
    return !this.isBusy && !this.isDirty;
  }

  start(user: ShardUser): void {
    this.user = user;
    this.read(user);
  }

  stop(): void {
    this.user = undefined;
    this.timer.disarm();
  }

  writeSoon(): void {
    this.isDirty = true;
    if (this.isBusy || !this.user) return;
    const mustWait = this.conflicts < MAX_CONFLICTS && this.nextWriteAt > this.connector.clock.now();
    if (mustWait) return this.timer.arm(this.nextWriteAt);
    this.isBusy = true;
    this.user.soon(() => this.user && this.write(this.user));
  }

  /** For a change that can wait for the next one. */
  writeWithin(ms: number): void {
    this.isDirty = true;
    this.timer.arm(this.connector.clock.now() + ms);
  }

  /** Writes nothing for `ms`, unless this controller has lost too often itself. */
  giveWay(ms: number): void {
    this.nextWriteAt = this.connector.clock.now() + ms;
    if (this.isDirty) this.writeSoon();
  }

  /** Takes a value that another controller has stored. */
  heard(entry: BucketEntry): void {
    if (entry.revision <= this.revision) return;
    this.adopt(entry);
    this.decide();
  }

  /** After an outage, hosts count the silence of a controller anew. Its claims must outlast that. */
  reconnected(): void {
    for (const silence of this.silences.values()) silence.ms = undefined;
  }

  /** Renews the permits, and counts the silence of other claims. While the server does not answer, that proves nothing. */
  tick(ms: number): void {
    const { user, hasAnswered } = this;
    const { claims, usages } = this.table;
    this.hasAnswered = false;
    if (!user || (this.isBusy && !hasAnswered)) return;
    const silences = [...this.silences.values()];
    for (const silence of silences) silence.ms = (silence.ms ?? -ms) + ms;
    const isOver = usages.length > 0 && usages.every(([, , until]) => until <= this.connector.timeOfDay());
    if (this.own.size > 0 || isOver || claims.some((claim) => this.hasLapsed(claim))) this.writeSoon();
    else if (!this.isBusy && silences.some((silence) => silence.ms)) this.read(user);
  }

  private hasLapsed({ id, leaseMs }: Claim): boolean {
    return (this.silences.get(id)?.ms ?? 0) >= leaseMs || this.gone.some((each) => id.startsWith(`${each}.`));
  }

  private adopt({ revision, bytes }: BucketEntry, table: ClaimTable = tableOf(bytes)): void {
    const before = this.silences;
    this.revision = revision;
    this.table = table;
    this.silences = new Map();
    for (const { id, beat } of table.claims) {
      const silence = before.get(id);
      this.silences.set(id, silence?.beat === beat ? silence : { beat });
    }
    for (const [id, permit] of this.own) {
      if (this.silences.has(id) || permit.state === 'asked' || permit.state === 'released') continue;
      // It was taken for dead, and has lost its place.
      if (permit.state !== 'used') permit.state = 'asked';
      this.writeSoon();
    }
  }

  private read(user: ShardUser): void {
    const { revision } = this;
    this.isBusy = true;
    user.bucket.get(String(this.key), (entry) => {
      // A bucket that was deleted gets back what is known here.
      if (!entry) this.revision = revision === this.revision ? 0 : this.revision;
      else if (revision === this.revision || entry.revision > this.revision) this.adopt(entry);
      this.answered();
    });
  }

  private answered(placed?: Permit[]): void {
    this.hasAnswered = true;
    this.isBusy = false;
    this.decide(placed);
  }

  /** @param placed - after a write, the permits that have got their place by it */
  private decide(placed?: Permit[]): void {
    const { table, own, user, connector } = this;
    if (!user) return;
    if (this.isDirty) this.writeSoon();
    user.heard(table.claims);
    const now = connector.timeOfDay();
    const decided = new Set(placed);
    const awaited = new Map<string, Limit>();
    for (const { state, claim, limit } of own.values()) if (state === 'waiting') awaited.set(claim.resource, limit);
    for (const { id } of granted(table, awaited, now)) {
      const permit = own.get(id);
      if (permit?.state !== 'waiting' || permit.inherited === 'fetching') continue;
      permit.state = 'granted';
      decided.add(permit);
    }
    // The next renewal comes before a later end.
    for (const [resource, , until] of table.usages)
      if (until > now && until - now <= MAX_TICK_MS && awaited.has(resource))
        this.timer.arm(connector.clock.now() + until - now);
    user.decided(decided, placed !== undefined);
  }

  private write(user: ShardUser): void {
    const { own, revision, key, table: before } = this;
    const { clock } = this.connector;
    const beganAt = clock.now();
    const table = this.merged(this.refusals > 0 ? 0 : user.maxValueBytes / ROW_BYTES - 1);
    const bytes = bytesOf(table);
    const ended = [...own.values()].filter(({ state }) => state === 'released');
    this.isDirty = false;
    const lost = (): void => {
      // The turn must last for a read and a write.
      if (++this.conflicts >= MAX_CONFLICTS) user.takeTurn(key, Math.min(MAX_TURN_MS, 3 * (clock.now() - beganAt) + 5));
      this.isDirty = true;
      if (revision === this.revision) this.read(user);
      else this.answered();
    };
    const won = (stored: number): void => {
      const entry = { revision: stored, bytes };
      const isAwaited = ({ key }: Answer): boolean => table.claims.some(({ answer }) => answer?.key === key);
      const answers = [...before.claims, ...ended.map(({ legacy }) => legacy)].flatMap((each) => each?.answer ?? []);
      user.stored(
        key,
        entry,
        answers.filter((answer) => !isAwaited(answer)),
      );
      if (this.conflicts >= MAX_CONFLICTS) user.takeTurn(key, 0);
      this.conflicts = this.refusals = 0;
      this.renewedAt = beganAt;
      this.nextWriteAt = Math.max(this.nextWriteAt, beganAt + Math.floor(bytes.length / BYTES_PER_MS));
      for (const { claim } of ended) own.delete(claim.id);
      const placed = table.claims.flatMap(({ id }) => own.get(id) ?? []).filter(({ state }) => state === 'asked');
      for (const permit of placed) permit.state = 'waiting';
      if (revision === this.revision || stored > this.revision) this.adopt(entry, table);
      this.answered(placed);
    };
    // New claims wait for room, so that the others can be renewed and released.
    const full = (): void => {
      if (this.refusals++ === 0) this.isDirty = true;
      this.answered();
    };
    const done = (stored?: number): void => (stored === undefined ? lost() : won(stored));
    user.bucket.update(String(key), bytes, revision, done, this.refusals < MAX_REFUSALS ? full : undefined);
  }

  /** Returns the table with the permits as they are now, and without what has lapsed. Beyond `maxRows`, new claims wait. */
  private merged(maxRows: number): ClaimTable {
    const now = this.connector.timeOfDay();
    const beat = ++this.beat;
    const usages = this.table.usages.filter(([, , until]) => until > now);
    const unlisted = new Map(this.own);
    const answers = new Map<string, Answer>();
    const claims: Claim[] = [];
    for (const claim of this.table.claims) {
      const permit = this.own.get(claim.id);
      unlisted.delete(claim.id);
      const hasLapsed = !permit && this.hasLapsed(claim);
      // A dead controller may have used it at the last moment.
      const usage = hasLapsed ? { weight: claim.weight, until: now + claim.perMs } : permit?.usage;
      if (usage && claim.weight > 0) addUsage(usages, claim, usage.weight, usage.until);
      if (permit?.legacy) for (const heir of permit.legacy.heirs) answers.set(heir, permit.legacy.answer);
      if (hasLapsed || permit?.state === 'released') continue;
      const answer = claim.answer ?? answers.get(claim.id);
      claims.push(permit ? { ...claim, answer, beat, weight: usage ? 0 : claim.weight } : { ...claim, answer });
    }
    for (const { claim, state } of unlisted.values()) {
      if (state === 'used') claims.unshift({ ...claim, beat, weight: 0 });
      else if (state !== 'released' && claims.length + usages.length / 4 < maxRows) claims.push({ ...claim, beat });
    }
    return { claims, usages };
  }
}
