import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

const DIST = new URL('../../dist/node/', import.meta.url).href;
const CODE = 'REARGUARD_INLINE';

/** Runs a program and returns its warnings. */
async function warningsOf(program: string, ...args: string[]): Promise<string> {
  const imports = `
    import { createPool, workerPool } from '${DIST}index.js';
    import { inlineWorker } from '${DIST}testing.js';
    import { exposeSolver } from '${DIST}worker.js';
    const run = async (worker) => { const pool = createPool(worker, { size: 1 }); await pool.run(1); await pool.close(); };`;
  const { stderr } = await promisify(execFile)(
    process.execPath,
    [...args, '--input-type=module', '--eval', `${imports}${program}`],
    { cwd: fileURLToPath(new URL('../..', import.meta.url)) },
  );
  return stderr;
}

it('warns once of functions that run on this thread, with the two forms that settle it', async () => {
  const warnings = await warningsOf(
    'for (const _ of [1, 2]) await run((n) => n); await workerPool({ scheduler: [1], worker: (n) => n }).forEach(() => {});',
  );
  expect(warnings.split(`[${CODE}] RearguardWarning`)).toHaveLength(2);
  expect(warnings).toContain("new URL('./solve.worker.js', import.meta.url)");
  expect(warnings).toContain('inlineWorker of rearguard/testing');
});

it('says nothing of an inline worker, nor of what exposeSolver returned', async () => {
  expect(await warningsOf('await run(inlineWorker((n) => n)); await run(exposeSolver((n) => n));')).toBe('');
});

it('is hidden by its code', async () => {
  expect(await warningsOf('await run((n) => n);', `--disable-warning=${CODE}`)).toBe('');
});
