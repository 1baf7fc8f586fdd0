import { execFileSync } from 'node:child_process';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createPool, type PoolOptions } from 'rearguard';
import { describe, expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { fixture, typedFixture } from '../../support/pools.js';

expectNothingLeftBehind();

const worker = typedFixture<number, number>('typescript/double.worker.ts');
const register = fixture('typescript/register.mjs').href;

describe('a worker file in TypeScript is loaded by tsx', () => {
  it.each<[string, URL, PoolOptions]>([
    ['by its name', worker, { execArgv: ['--import', 'tsx'] }],
    ['through a file that registers it', worker, { execArgv: ['--import', register] }],
    ['through a worker file that registers it', fixture('typescript/bootstrap.worker.mjs'), {}],
  ])('%s', async (_, file, options) => {
    const pool = createPool(file, { size: 1, ...options });
    expect(await pool.run(21)).toBe(42);
    await pool.close();
  });
});

it('provides __dirname, __filename and JSON imports under Vitest, as in a test file', async () => {
  const file = fixture('typescript/settings.worker.ts');
  const pool = createPool(file, { size: 1 });
  const path = fileURLToPath(file);
  const settings = { factor: 2, default: true, 'max-size': 3 };
  expect(await pool.run(21)).toEqual({
    product: 42,
    paths: [dirname(path), path],
    copies: [settings, settings, settings],
  });
  await pool.close();
});

it('finds the compiled file of a worker file in TypeScript', async () => {
  // Only triple.worker.js is there, as in the output folder of tsc.
  const pool = createPool(typedFixture<number, number>('typescript/compiled/triple.worker.ts'), { size: 1 });
  expect(await pool.run(14)).toBe(42);
  await pool.close();
});

it('prefers the source to a compiled file next to it under tsx, as an import does', () => {
  const main = fileURLToPath(fixture('typescript/outdated/main.ts'));
  expect(execFileSync(process.execPath, ['--import', 'tsx', main], { encoding: 'utf8' })).toBe('source source\n');
});
