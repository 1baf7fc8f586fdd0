import type { FuseResult } from 'fuse.js';

/**
 * A search is split into one task per shard of the data. All workers share the load, and a cancelled search occupies
 * them only briefly, although Fuse.js is synchronous and cannot be interrupted.
 */
export const SHARD_COUNT = 64;
export const MAX_MATCHES = 8;

export interface City {
  readonly name: string;
  readonly region: string | undefined;
  readonly country: string;
}

export type Match = FuseResult<City>;

export interface SearchTask {
  readonly query: string;
  readonly shard: number;
}

export interface Search {
  readonly matches: readonly Match[];
  readonly shardsDone: number;
}

export const NEW_SEARCH: Search = { matches: [], shardsDone: 0 };

export function tasksFor(query: string): SearchTask[] {
  return Array.from({ length: SHARD_COUNT }, (_, shard) => ({ query, shard }));
}

/** Merges the matches of one more shard into the best so far. */
export function addShard(search: Search, matches: readonly Match[]): Search {
  return {
    matches: [...search.matches, ...matches].sort(byRelevance).slice(0, MAX_MATCHES),
    shardsDone: search.shardsDone + 1,
  };
}

function byRelevance(a: Match, b: Match): number {
  return (a.score ?? 0) - (b.score ?? 0) || a.item.name.length - b.item.name.length;
}
