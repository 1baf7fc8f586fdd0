import { createPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import double from './plain.js';

it.each([
  ['thread', new URL('./plain.js', import.meta.url)],
  ['inline', inlineWorker(double)],
])('%s', async (_, worker) => {
  const pool = createPool(worker, { size: 1 });
  expect(await pool.run(21)).toBe(42);
  await pool.close();
});
