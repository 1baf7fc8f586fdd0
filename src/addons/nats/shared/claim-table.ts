import { Buffer } from 'node:buffer';
import type { Rate } from '../../../base/contract/pool-options.js';

/** Beyond so many, the usages of a resource that end at about the same time become one. */
const MAX_USAGES = 64;

export interface Limit {
  readonly concurrency: number;
  readonly rate?: Rate | undefined;
}

/** Where the pieces of the outcome of an id are stored. */
export interface Answer {
  readonly key: string;
  readonly pieces: number;
}

/** A place in the line for a resource: the whole pool, a key or an id. */
export interface Claim {
  readonly id: string;
  readonly resource: string;
  /** Attempts that it may still count against the rate, and for how long. */
  readonly weight: number;
  readonly perMs: number;
  /** Others end it if its owner has not changed `beat` for so long. */
  readonly leaseMs: number;
  readonly beat: number;
  /** It was made only to get the outcome of another claim to an id. */
  readonly isPassive: boolean;
  readonly answer?: Answer | undefined;
}

/** Attempts that count against a rate, until a time of day. */
export type Usage = readonly [resource: string, weight: number, until: number];

/** The value of a key in the bucket. Claims are in the order in which they came. */
export interface ClaimTable {
  readonly claims: readonly Claim[];
  readonly usages: readonly Usage[];
}

/** An empty table has no bytes, like a key that was deleted. */
export const bytesOf = (table: ClaimTable): Uint8Array =>
  Buffer.from(table.claims.length + table.usages.length > 0 ? JSON.stringify(table) : '');

export const tableOf = (bytes: Uint8Array): ClaimTable =>
  bytes.length > 0 ? JSON.parse(Buffer.from(bytes).toString()) : { claims: [], usages: [] };

/** Counts attempts. A usage may end a little later than it has to, which keeps the value of a high rate small. */
export function addUsage(usages: Usage[], { resource, perMs }: Claim, weight: number, until: number): void {
  const slice = (time: number): number => Math.floor((time * MAX_USAGES) / perMs);
  const earlier = usages.filter(([other]) => other === resource);
  const near = earlier.length < MAX_USAGES ? undefined : earlier.find(([, , end]) => slice(end) === slice(until));
  if (near) usages[usages.indexOf(near)] = [resource, near[1] + weight, Math.max(near[2], until)];
  else usages.push([resource, weight, until]);
}

/** Returns the claims to these resources that are at the head of their line, and fit into its limit. */
export function granted({ claims, usages }: ClaimTable, limits: Iterable<[string, Limit]>, now: number): Claim[] {
  const rooms = new Map<string, { places: number; attempts: number }>();
  for (const [resource, { concurrency, rate }] of limits)
    rooms.set(resource, { places: concurrency, attempts: rate?.limit ?? Number.POSITIVE_INFINITY });
  for (const [resource, weight, until] of usages) {
    const room = rooms.get(resource);
    if (room && until > now) room.attempts -= weight;
  }
  return claims.filter(({ resource, weight }) => {
    const room = rooms.get(resource);
    if (room) room.attempts -= weight;
    return room && room.places-- > 0 && room.attempts >= 0;
  });
}

export const lineOf = ({ claims }: ClaimTable, resource: string): Claim[] =>
  claims.filter((claim) => claim.resource === resource);
