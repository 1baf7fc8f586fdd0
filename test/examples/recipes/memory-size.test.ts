import { expect, test } from 'vitest';
import { start } from '../../support/programs.js';

/** Simulates a machine with 8 cores and 2,000 MiB, on which Node reports the given memory limit. */
const machine = (limit: number): string => `data:text/javascript,
  import os from 'node:os';
  import { syncBuiltinESMExports } from 'node:module';
  os.availableParallelism = () => 8;
  os.totalmem = () => 2000 * 2 ** 20;
  process.constrainedMemory = () => ${limit};
  syncBuiltinESMExports();`;

test.each([
  { limit: 256 * 2 ** 20, size: 1 },
  { limit: 1024 * 2 ** 20, size: 2 },
  { limit: 0, size: 6 },
  { limit: 2 ** 64, size: 6 },
])('a limit of $limit bytes gives a pool of size $size', async ({ limit, size }) => {
  const { ended } = start('node', ['--import', machine(limit), 'examples/recipes/memory-size.ts']);
  expect(await ended).toEqual({ code: 0, stdout: `25 primes, pool size ${size}\n`, stderr: '' });
});
