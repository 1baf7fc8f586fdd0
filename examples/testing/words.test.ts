import { createPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { expect, it } from 'vitest';
import solver from './words.worker.ts';

it('counts words', async () => {
  const pool = createPool(inlineWorker(solver));
  expect(await pool.run('two words')).toBe(2);
  await pool.close();
});
