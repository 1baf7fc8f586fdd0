/** Number of workers in every pool. */
export const WORKERS = 2;
/** Timeout for the task that never returns, if the pool supports timeouts. */
export const TIMEOUT_MS = 2_000;
/** Number of good tasks around the faulty one. Half of them come before it. */
export const BYSTANDERS = 60;
/** Heap of a worker. */
export const RESOURCE_LIMITS = { maxOldGenerationSizeMb: 32 };
