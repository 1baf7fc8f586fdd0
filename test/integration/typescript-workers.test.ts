import { createPool, type PoolOptions } from 'rearguard';
import { describe, expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../support/footprint.js';
import { fixture, typedFixture } from '../support/pools.js';

expectNothingLeftBehind();

const worker = typedFixture<number, number>('typescript/double.worker.ts');
const register = fixture('typescript/register.mjs').href;

/** In older versions of Node, `tsx` does not register itself in a worker. */
const NAMED = Number.parseInt(process.versions.node, 10) >= 22;

/** These forms from `docs/guides/workers.md` work in every version of Node. */
describe('a worker file in TypeScript is loaded by tsx', () => {
  it.each<[string, URL, PoolOptions]>([
    ['through a file that registers it', worker, { execArgv: ['--import', register] }],
    ['through a worker file that registers it', fixture('typescript/bootstrap.worker.mjs'), {}],
  ])('%s', async (_, file, options) => {
    const pool = createPool(file, { size: 1, ...options });
    expect(await pool.run(21)).toBe(42);
    await pool.close();
  });

  it('by its name, from Node 22 on', async () => {
    const pool = createPool(worker, { size: 1, execArgv: ['--import', 'tsx'] });
    const answer = await pool.run(21).catch((error: unknown) => error);
    if (NAMED) expect(answer).toBe(42);
    else
      expect(answer).toMatchObject({
        name: 'SpawnError',
        message: expect.stringMatching(/double\.worker\.ts: compile it, or use Node 22\.18 or later$/),
        cause: { message: expect.stringContaining('".ts"') },
      });
    await pool.close();
  });
});

it('finds the compiled file of a worker file in TypeScript', async () => {
  // Only triple.worker.js is there, as in the output folder of tsc.
  const pool = createPool(typedFixture<number, number>('typescript/compiled/triple.worker.ts'), { size: 1 });
  expect(await pool.run(14)).toBe(42);
  await pool.close();
});
