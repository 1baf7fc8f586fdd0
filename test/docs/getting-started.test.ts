import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT, start, temporaryFolder } from '../support/programs.js';
import { read } from './pages.js';

test('save.ts saves every result', async () => {
  const folder = temporaryFolder();
  const ending = await start('node', [join(ROOT, 'examples/getting-started/save.ts')], folder).ended;
  expect(ending).toMatchObject({ code: 0, stderr: '' });
  expect(readFileSync(join(folder, 'primes.csv'), 'utf8')).toBe('limit,count\n10,4\n100,25\n1000,168\n');
  const shown = /```text\n(Saved [^`]+)```/.exec(read('docs/getting-started.md'))?.[1];
  expect(ending.stdout).toBe(shown);
});

const FULL_DISK = `import fs from 'node:fs/promises';
  import { syncBuiltinESMExports } from 'node:module';
  fs.appendFile = () => Promise.reject(new Error('the disk is full'));
  syncBuiltinESMExports();`;

test.each(['save.ts', 'job.ts'])('%s shows the error and exits with 1 if its save fails', async (name) => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, 'full-disk.mjs'), FULL_DISK);
  const args = ['--import', './full-disk.mjs', join(ROOT, 'examples/getting-started', name)];
  const ending = await start('node', args, folder).ended;
  expect(ending).toMatchObject({ code: 1, stderr: expect.stringContaining('the disk is full') });
  expect(ending.stdout).not.toMatch(/Saved|Wrote/);
});
