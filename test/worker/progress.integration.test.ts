import { createPool } from 'rearguard';
import { expect, it } from 'vitest';

it.each(['thread', 'process'] as const)(
  'a synchronous loop reports throttled progress from a %s',
  async (isolation) => {
    const pool = createPool(new URL('../fixtures/progress.worker.mjs', import.meta.url), { size: 1, isolation });
    const abort = new AbortController();
    let reports = 0;
    const onProgress = (step: number) => step > reports++ && abort.abort('a step was left out');
    await expect(pool.run(0, { onProgress, signal: abort.signal })).rejects.toBe('a step was left out');
    await pool.close();
  },
);
