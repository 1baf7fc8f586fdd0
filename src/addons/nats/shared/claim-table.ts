import { Heap } from '../../../base/collections/heap.js';
import type { Rate } from '../../../base/contract/pool-options.js';

/** A place in the line for a resource: the whole pool, a key or an id. */
export interface Claim {
  readonly id: string;
  readonly resource: string;
  /** Attempts that it may still count against the rate, and for how long. */
  readonly weight: number;
  readonly perMs: number;
  /** Others end it if its owner has not repeated it for so long. */
  readonly leaseMs: number;
  /** It was made only to get the outcome of another claim to an id. */
  readonly isPassive: boolean;
}

/** The attempts of a claim that count against a rate, until a time of day. */
export interface Usage {
  readonly id: string;
  readonly resource: string;
  readonly weight: number;
  readonly until: number;
}

export interface Limit {
  readonly concurrency: number;
  readonly rate?: Rate | undefined;
}

/**
 * The claims of all controllers, in the order of their stream. A claim is granted once those before it leave room, as
 * in Lamport's bakery algorithm. Its owner decides that alone, because no claim can get ahead of it any more.
 */
export class ClaimTable {
  readonly claims: Map<string, { claim: Claim; silentMs: number }> = new Map();
  readonly usages: Map<string, Usage> = new Map();
  /** Resources for which more claims may be granted. The reader empties it. */
  readonly changed: Set<string> = new Set();
  private readonly lines = new Map<string, Set<string>>();
  private readonly used = new Map<string, number>();
  private readonly byExpiry = new Heap<Usage>(
    (a, b) => a.until < b.until,
    () => undefined,
  );

  get nextExpiry(): number | undefined {
    return this.byExpiry.peek()?.until;
  }

  lineOf(resource: string): ReadonlySet<string> {
    return this.lines.get(resource) ?? new Set();
  }

  /** Adds a claim at the end of its line, or renews it in its place. */
  add(claim: Claim): void {
    const { id, resource } = claim;
    if (!this.claims.has(id)) this.changed.add(resource);
    this.claims.set(id, { claim, silentMs: 0 });
    this.lines.set(resource, (this.lines.get(resource) ?? new Set<string>()).add(id));
  }

  use(usage: Usage): void {
    const known = this.claims.get(usage.id);
    if (known) known.claim = { ...known.claim, weight: 0 };
    if (this.usages.has(usage.id)) return;
    this.usages.set(usage.id, usage);
    this.byExpiry.push(usage);
    this.count(usage.resource, usage.weight);
  }

  end(id: string): void {
    const resource = this.claims.get(id)?.claim.resource;
    if (resource === undefined) return;
    this.claims.delete(id);
    this.lines.get(resource)?.delete(id);
    if (this.lineOf(resource).size === 0) this.lines.delete(resource);
    this.changed.add(resource);
  }

  expire(timeOfDay: number): void {
    while (this.nextExpiry !== undefined && this.nextExpiry <= timeOfDay) {
      const { id, resource, weight } = this.byExpiry.pop() as Usage;
      this.usages.delete(id);
      this.count(resource, -weight);
    }
  }

  /** Returns the claims at the head of a line that fit into a limit. */
  granted(resource: string, { concurrency, rate }: Limit): string[] {
    const ids: string[] = [];
    let attempts = this.used.get(resource) ?? 0;
    for (const id of this.lineOf(resource)) {
      attempts += this.claims.get(id)?.claim.weight ?? 0;
      if (ids.length >= concurrency || (rate && attempts > rate.limit)) break;
      ids.push(id);
    }
    return ids;
  }

  private count(resource: string, change: number): void {
    const sum = (this.used.get(resource) ?? 0) + change;
    if (sum > 0) this.used.set(resource, sum);
    else this.used.delete(resource);
    this.changed.add(resource);
  }
}
