// The messages of `broadcast` that a pool keeps for workers that start later.

/** The `key` option of `broadcast`. A message without one gets a unique symbol, so that nothing replaces it. */
export type BroadcastKey = string | symbol;

/** The latest message of each key, in the order in which these messages were sent. */
export type KeptBroadcasts = Map<BroadcastKey, unknown>;

/** Appends a message, and drops the previous one with the same key. */
export function keepBroadcast(kept: KeptBroadcasts, message: unknown, key: BroadcastKey): void {
  // `set` alone would put the new message in the place of the old one.
  kept.delete(key);
  kept.set(key, message);
}
