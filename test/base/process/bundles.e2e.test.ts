// A bundled application has no file of the library, so its worker processes depend on the embedded preload.
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { build as rolldown } from 'rolldown';
import { expect, it } from 'vitest';
import { projectWith } from '../../support/linked-project.js';
import { temporaryFolder } from '../../support/programs.js';

const MAIN = `import { createPool } from 'rearguard';
const pool = createPool(new URL('./worker.mjs', import.meta.url), { size: 1, isolation: process.argv[2], workerData: 7 });
console.log(String(await pool.run(6).catch((error) => error.cause.stack)));
await pool.terminate();`;

/** Bundles `MAIN` and a worker into a folder, and returns what they print. */
async function printedWith(worker: string, folder = temporaryFolder(), isolation = 'process'): Promise<string> {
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
  return execFileSync(process.execPath, [join(folder, 'main.mjs'), isolation], { encoding: 'utf8' }).trim();
}

it('a minified bundle starts a worker process with workerData', async () => {
  const worker = `import { workerData } from 'node:worker_threads';
  import { exposeSolver } from 'rearguard/worker';
  exposeSolver((factor) => factor * workerData);`;
  expect(await printedWith(worker)).toBe('42');
});

it('a bundle uses its own threads.js, although another version is installed beside it', async () => {
  const folder = temporaryFolder();
  mkdirSync(join(folder, 'node_modules/threads'), { recursive: true });
  writeFileSync(join(folder, 'node_modules/threads/index.js'), '');
  const worker = "import { exposeSolver } from 'rearguard/worker'; exposeSolver((n) => n * 7);";
  expect(await printedWith(worker, folder, 'thread')).toBe('42');
});

it('an error at load is reported, even if it has no stack', async () => {
  expect(await printedWith("throw Object.assign(new Error('boom'), { stack: undefined });")).toBe('Error: boom');
});

it('a task may import another worker file, also if the library is a part of the bundled entry', async () => {
  const cwd = projectWith({
    'other.js': "import { exposeSolver } from 'rearguard/worker'; exposeSolver(() => 'other');",
    'entry.js': `import { exposeSolver } from 'rearguard/worker';
      exposeSolver(() => import('./other.js').then(() => 'entry'));`,
    'main.js': `import { Worker } from 'node:worker_threads';
      import { createPool } from 'rearguard';
      await using pool = createPool(() => new Worker('./out/entry.js'), { size: 1 });
      console.log(await pool.run());`,
  });
  await rolldown({
    cwd,
    input: 'entry.js',
    platform: 'node',
    preserveEntrySignatures: false,
    logLevel: 'silent',
    output: { dir: 'out' },
  });
  expect(execFileSync(process.execPath, ['main.js'], { cwd, encoding: 'utf8' })).toBe('entry\n');
});
