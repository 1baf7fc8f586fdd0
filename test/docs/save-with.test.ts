import { mkdirSync, readFileSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT, start, temporaryFolder } from '../support/programs.js';

test('the example of saveWith delivers its results until a write has succeeded, and then no more', async () => {
  const folder = temporaryFolder();
  const output = join(folder, 'counts.txt');
  const run = () => start('node', [join(ROOT, 'examples/journal/save-with.ts')], folder).ended;
  const savedCounts = () => readFileSync(output, 'utf8').trimEnd().split('\n').sort();

  // A folder in the place of the file makes the write fail.
  mkdirSync(output);
  expect(await run()).toMatchObject({ code: 1, stderr: expect.stringContaining('EISDIR') });

  rmdirSync(output);
  expect(await run()).toMatchObject({ code: 0, stderr: '' });
  expect(savedCounts()).toEqual(['1', '2', '3']);

  expect(await run()).toMatchObject({ code: 0, stderr: '' });
  expect(savedCounts()).toEqual(['1', '2', '3']);
});
