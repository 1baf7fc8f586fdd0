import { createHash } from 'node:crypto';

/** A hash table in shared memory that records which task claimed each name first, across all threads. */
export interface Claims {
  readonly hashes: BigInt64Array<SharedArrayBuffer>;
  readonly owners: BigInt64Array<SharedArrayBuffer>;
}

/** Creates a table with `capacity` entries. It gets slower when it is almost full. */
export function claims(capacity: number): Claims {
  const byteLength = capacity * BigInt64Array.BYTES_PER_ELEMENT;
  return {
    hashes: new BigInt64Array(new SharedArrayBuffer(byteLength)),
    owners: new BigInt64Array(new SharedArrayBuffer(byteLength)),
  };
}

/**
 * Claims a name for an owner. Returns false if another owner has it. The same owner can claim a name again, so that a
 * task that runs a second time, for example after its worker was lost, finds the same pages.
 */
export function claim({ hashes, owners }: Claims, name: string, owner: number): boolean {
  const hash = createHash('sha256').update(name).digest().readBigInt64LE() || 1n;
  // 0 means that the entry is free, and -1 is a valid owner.
  const ownerId = BigInt(owner) + 2n;
  const start = Number(BigInt.asUintN(52, hash)) % hashes.length;
  for (let step = 0; step < hashes.length; step++) {
    const at = (start + step) % hashes.length;
    const existingHash = Atomics.compareExchange(hashes, at, 0n, hash);
    if (existingHash !== 0n && existingHash !== hash) continue;
    const existingOwner = Atomics.compareExchange(owners, at, 0n, ownerId);
    return existingOwner === 0n || existingOwner === ownerId;
  }
  throw new Error(`the table is full (capacity ${hashes.length} pages)`);
}
