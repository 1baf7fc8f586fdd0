// The recipe "Rebuild only the changed files", run as a program.
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { ROOT, start, temporaryFolder } from '../../support/programs.js';

const FILES = { 'a.json': '1', 'b.json': '2', 'c.json': '3' };
const rebuilt = (count: number) => ({ code: 0, stdout: `Files rebuilt: ${count}\n`, stderr: '' });

/** Creates an input folder with `FILES`, and builds it once. */
async function builtFolder() {
  const home = temporaryFolder();
  const input = (name = '') => join(home, 'input', name);
  const output = (name = '') => join(home, 'output', name);
  const run = () => start('node', [join(ROOT, 'examples/recipes/rebuild.ts')], home).ended;
  const outputs = () =>
    Object.fromEntries(
      readdirSync(output())
        .filter((name) => name.endsWith('.gz'))
        .map((name) => [name.slice(0, -3), gunzipSync(readFileSync(output(name))).toString()]),
    );
  mkdirSync(input());
  for (const [name, text] of Object.entries(FILES)) writeFileSync(input(name), text);
  expect(await run()).toEqual(rebuilt(3));
  expect(outputs()).toEqual(FILES);
  return { input, output, run, outputs };
}

test('rebuilds the edited and the added file, and removes the output of the deleted one', async () => {
  const { input, run, outputs } = await builtFolder();
  expect(await run()).toEqual(rebuilt(0));

  // An edit that keeps the content is no change, and one that keeps the size is.
  writeFileSync(input('c.json'), '3');
  writeFileSync(input('a.json'), '9');
  writeFileSync(input('d.json'), '4');
  rmSync(input('b.json'));
  expect(await run()).toEqual(rebuilt(2));
  expect(outputs()).toEqual({ 'a.json': '9', 'c.json': '3', 'd.json': '4' });

  writeFileSync(input('b.json'), '2');
  expect(await run()).toEqual(rebuilt(1));
  expect(outputs()).toEqual({ ...FILES, 'a.json': '9', 'd.json': '4' });
});

test('removes no output until the job has succeeded', async () => {
  const { input, run, outputs } = await builtFolder();
  rmSync(input('b.json'));
  // The worker cannot read a folder.
  mkdirSync(input('d.json'));
  expect(await run()).toMatchObject({ code: 1, stderr: expect.stringContaining('EISDIR') });
  expect(outputs()).toEqual(FILES);

  rmSync(input('d.json'), { recursive: true });
  expect(await run()).toEqual(rebuilt(0));
  expect(outputs()).toEqual({ 'a.json': '1', 'c.json': '3' });
});

test('fails on an empty input, and removes no output', async () => {
  const { input, run, outputs } = await builtFolder();
  for (const name of Object.keys(FILES)) rmSync(input(name));
  expect(await run()).toMatchObject({ code: 1, stderr: expect.stringContaining('the input is empty') });
  expect(outputs()).toEqual(FILES);
});

test('rebuilds a lost output only once the whole output folder is deleted', async () => {
  const { output, run, outputs } = await builtFolder();
  rmSync(output('a.json.gz'));
  expect(await run()).toEqual(rebuilt(0));

  rmSync(output(), { recursive: true });
  expect(await run()).toEqual(rebuilt(3));
  expect(outputs()).toEqual(FILES);
});
