import { vi } from 'vitest';

/** Vitest gives up after a second, in which a busy machine may not even start a worker. */
const POLLING = { timeout: 30_000, interval: 10 };

/** Resolves as soon as `check` does not throw. */
export const waitFor = <V>(check: () => V | Promise<V>): Promise<V> => vi.waitFor(check, POLLING);

/** Resolves as soon as `check` returns something truthy. */
export const waitUntil = (check: () => unknown): Promise<unknown> => vi.waitUntil(check, POLLING);
