import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT, start, temporaryFolder } from '../../support/programs.js';

const PROGRAM = join(ROOT, 'examples/recipes/mixed-sizes.ts');

/** Simulates five cores, and logs each thread's reads. No read ends before five have begun. */
const PRELOAD = `
  import fs from 'node:fs';
  import { syncBuiltinESMExports } from 'node:module';
  import os from 'node:os';
  import { threadId } from 'node:worker_threads';
  os.availableParallelism = () => 5;
  const { readFile } = fs.promises;
  fs.promises.readFile = async (path, options) => {
    const [size] = /^(large|small)/.exec(path) ?? [];
    if (!size) return readFile(path, options);
    fs.appendFileSync('reads', size + ' ' + threadId + ',');
    while ((await readFile('reads', 'utf8')).split(',').length <= 5);
    return readFile(path, options);
  };
  syncBuiltinESMExports();`;

test('only large files are limited to two at a time, and no worker gets a second one', async () => {
  const folder = temporaryFolder();
  const files = ['large', 'small'].flatMap((size) => [1, 2, 3, 4, 5, 6].map((n) => `${size}-${n}.json`));
  for (const file of files) writeFileSync(join(folder, file), '[1,2]'.padEnd(file.startsWith('large') ? 5_000_001 : 0));
  writeFileSync(join(folder, 'preload.mjs'), PRELOAD);

  const ending = await start('node', ['--import', './preload.mjs', PROGRAM, ...files], folder).ended;
  expect(ending).toMatchObject({ code: 0, stderr: '' });
  expect(ending.stdout.trimEnd().split('\n').sort()).toEqual(files.map((file) => `${file}: 2 records`));

  const reads = readFileSync(join(folder, 'reads'), 'utf8').split(',');
  const isLarge = (read: string) => read.startsWith('large');
  expect(reads.slice(0, 5).filter(isLarge)).toHaveLength(2);
  expect(new Set(reads.filter(isLarge)).size).toBe(6);
});

test.each([
  ['counts the records after a byte order mark', '\uFEFF[1,\r\n2]\r\n', 0, 'file.json: 2 records'],
  ['refuses a file that is not an array', '{"records":[1,2]}', 1, 'file.json must hold an array'],
  ['refuses UTF-16', Buffer.from('\uFEFF[]', 'utf16le'), 1, 'not valid for encoding utf-8'],
])('%s', async (_, content, code, message) => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, 'file.json'), content);
  const ending = await start('node', [PROGRAM, 'file.json'], folder).ended;
  expect(ending.stdout + ending.stderr).toContain(message);
  expect(ending.code).toBe(code);
});
