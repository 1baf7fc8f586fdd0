import type { MemoryUse } from '../base/wire/worker-frames.js';
import type { ThreadEnv } from './thread-env.js';

/** Minimum time between two readings, because each takes some microseconds. */
const READ_MS = 100;

/** Returns a function that reads the memory in use. It returns undefined if `isWanted` is false or the last reading is too recent. */
export function memoryGauge(isWanted: boolean, env: Pick<ThreadEnv, 'now' | 'memory'>): () => MemoryUse | undefined {
  if (!isWanted) return () => undefined;
  let readAt = Number.NEGATIVE_INFINITY;
  return () => {
    const time = env.now();
    if (time - readAt < READ_MS) return undefined;
    readAt = time;
    return env.memory();
  };
}
