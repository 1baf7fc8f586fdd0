import type { BucketEntry, BucketLimits } from '../../../base/contract/broker.js';
import { rxjsClock } from '../../../platform/clocks.js';
import { type Answer, fault } from './stream-store.js';

/** A key-value bucket of an inline server. */
export class BucketStore {
  readonly maxBytes: number;
  private readonly ttlMs: number;
  private readonly entries = new Map<string, BucketEntry & { readonly until: number }>();
  private revision = 0;

  constructor({ maxBytes, ttlMs }: BucketLimits) {
    this.maxBytes = maxBytes;
    this.ttlMs = ttlMs || Number.POSITIVE_INFINITY;
  }

  get bytes(): number {
    const now = rxjsClock.now();
    let sum = 0;
    for (const { bytes, until } of this.entries.values()) if (until > now) sum += bytes.length;
    return sum;
  }

  get(key: string): BucketEntry | undefined {
    if ((this.entries.get(key)?.until ?? 0) <= rxjsClock.now()) this.entries.delete(key);
    return this.entries.get(key);
  }

  update(key: string, bytes: Uint8Array, expected: number): Answer<number> {
    const { revision = 0, bytes: replaced = [] } = this.get(key) ?? {};
    if (revision !== expected) return fault('conflict', `wrong last sequence: ${revision}`);
    if (this.bytes - replaced.length + bytes.length > this.maxBytes) return fault('full', 'maximum bytes exceeded');
    this.entries.set(key, { revision: ++this.revision, bytes, until: rxjsClock.now() + this.ttlMs });
    return [undefined, this.revision];
  }
}
