// A bundled application has no file of the library, so its worker processes depend on the embedded preload.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build } from 'esbuild';
import { expect, it, onTestFinished } from 'vitest';

const MAIN = `import { createPool } from 'rearguard';
const pool = createPool(new URL('./worker.mjs', import.meta.url), { size: 1, isolation: 'process', workerData: 7 });
console.log(String(await pool.run(6).catch((error) => error.cause.stack)));
await pool.terminate();`;

/** Bundles `MAIN` and a worker into an empty folder, and returns what they print. */
async function printedWith(worker: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'bundle-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, contents] of Object.entries({ 'main.mjs': MAIN, 'worker.mjs': worker })) {
    await build({
      stdin: { contents, resolveDir: process.cwd() },
      outfile: join(folder, name),
      bundle: true,
      minify: true,
      keepNames: true,
      platform: 'node',
      format: 'esm',
    });
  }
  return execFileSync(process.execPath, [join(folder, 'main.mjs')], { encoding: 'utf8' }).trim();
}

it('a minified bundle starts a worker process with workerData', async () => {
  const worker = `import { workerData } from 'node:worker_threads';
  import { exposeSolver } from 'rearguard/worker';
  exposeSolver((factor) => factor * workerData);`;
  expect(await printedWith(worker)).toBe('42');
});

it('an error at load is reported, even if it has no stack', async () => {
  expect(await printedWith("throw Object.assign(new Error('boom'), { stack: undefined });")).toBe('Error: boom');
});
