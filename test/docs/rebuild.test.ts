// The recipe "Rebuild only the changed files", run as a program.
import {
  appendFileSync,
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { projectWith } from '../support/linked-project.js';
import { ROOT, start, temporaryFolder } from '../support/programs.js';
import { read } from './pages.js';

const FILES = { 'a.json': '1', 'b.json': '2', 'c.json': '3' };
const written = (count: number) => ({ code: 0, stdout: `Files written: ${count}\n`, stderr: '' });

/** Creates an input folder with these files, and builds it once. */
async function builtFolder(files: Record<string, string> = FILES) {
  const home = temporaryFolder();
  const input = (name = '') => join(home, 'input', name);
  const output = (name = '') => join(home, 'output', name);
  const run = (...args: string[]) => start('node', [join(ROOT, 'examples/recipes/rebuild.ts'), ...args], home).ended;
  const outputs = () =>
    Object.fromEntries(
      readdirSync(output())
        .filter((name) => name.endsWith('.gz'))
        .map((name) => [name.slice(0, -3), gunzipSync(readFileSync(output(name))).toString()]),
    );
  mkdirSync(input());
  for (const [name, text] of Object.entries(files)) writeFileSync(input(name), text);
  expect(await run()).toEqual(written(Object.keys(files).length));
  expect(outputs()).toEqual(files);
  return { input, output, run, outputs };
}

test('rebuilds the edited and the added file, and removes the output of the deleted one', async () => {
  const { input, run, outputs } = await builtFolder();
  expect(await run()).toEqual(written(0));

  // An edit that keeps the content is no change, and one that keeps the size is.
  writeFileSync(input('c.json'), '3');
  writeFileSync(input('a.json'), '9');
  writeFileSync(input('d.json'), '4');
  rmSync(input('b.json'));
  expect(await run()).toEqual(written(2));
  expect(outputs()).toEqual({ 'a.json': '9', 'c.json': '3', 'd.json': '4' });

  writeFileSync(input('b.json'), '2');
  expect(await run()).toEqual(written(1));
  expect(outputs()).toEqual({ ...FILES, 'a.json': '9', 'd.json': '4' });
});

test('names a file that fails, keeps its old output, and builds the others', async () => {
  const { input, run, outputs } = await builtFolder();
  // The worker cannot read a folder, and that error has no path.
  rmSync(input('b.json'));
  mkdirSync(input('b.json'));
  writeFileSync(input('c.json'), '9');
  expect(await run()).toMatchObject({ code: 1, stderr: expect.stringMatching(/^input.b\.json: .*EISDIR/) });
  expect(outputs()).toEqual({ ...FILES, 'c.json': '9' });

  rmSync(input('b.json'), { recursive: true });
  writeFileSync(input('b.json'), '8');
  expect(await run()).toEqual(written(1));
  expect(outputs()).toEqual({ 'a.json': '1', 'b.json': '8', 'c.json': '9' });
});

test('keeps a private output private', async () => {
  const { input, output, run } = await builtFolder();
  chmodSync(output('a.json.gz'), 0o600);
  writeFileSync(input('a.json'), '9');
  expect(await run()).toEqual(written(1));
  expect(statSync(output('a.json.gz')).mode & 0o777).toBe(0o600);
});

test('fails on an empty input, and removes no output', async () => {
  const { input, run, outputs } = await builtFolder();
  for (const name of Object.keys(FILES)) rmSync(input(name));
  expect(await run()).toMatchObject({ code: 1, stderr: expect.stringContaining('the input is empty') });
  expect(outputs()).toEqual(FILES);
});

test('removes most outputs only with --allow-shrink', async () => {
  const more = Object.fromEntries(Array.from({ length: 11 }, (_, at) => [`${at}.json`, '0']));
  const { input, run, outputs } = await builtFolder({ ...FILES, ...more });
  for (const name of Object.keys(more)) rmSync(input(name));
  expect(await run()).toMatchObject({ code: 1, stderr: expect.stringContaining('--allow-shrink') });
  expect(outputs()).toEqual({ ...FILES, ...more });

  expect(await run('--allow-shrink')).toEqual(written(0));
  expect(outputs()).toEqual(FILES);
});

test('keeps its results after an edit of the worker only with --force', async () => {
  const home = projectWith({
    'rebuild.ts': read('examples/recipes/rebuild.ts'),
    'rebuild.worker.ts': read('examples/recipes/rebuild.worker.ts'),
  });
  const run = (...args: string[]) => start('node', ['rebuild.ts', ...args], home).ended;
  const editWorker = () => appendFileSync(join(home, 'rebuild.worker.ts'), '// A harmless edit.\n');
  mkdirSync(join(home, 'input'));
  writeFileSync(join(home, 'input/a.json'), '1');
  expect(await run()).toEqual(written(1));

  editWorker();
  expect(await run('--force')).toEqual(written(0));
  editWorker();
  expect(await run()).toMatchObject({ code: 0, stderr: expect.stringContaining('REARGUARD_JOURNAL_EMPTIED') });
});

test('restores a deleted and a damaged output, and touches no other', async () => {
  const { output, run, outputs } = await builtFolder();
  const { ino, mtimeMs } = statSync(output('c.json.gz'));
  rmSync(output('a.json.gz'));
  writeFileSync(output('b.json.gz'), 'damaged');
  writeFileSync(output('c.json.gz.partial'), 'left by a crash');
  expect(await run()).toEqual(written(2));
  expect(outputs()).toEqual(FILES);
  expect(statSync(output('c.json.gz'))).toMatchObject({ ino, mtimeMs });
  expect(readdirSync(output())).not.toContain('c.json.gz.partial');
});

test('keeps the old output if the new one cannot be written, and replaces it in the next run', async () => {
  const { input, output, run, outputs } = await builtFolder();
  writeFileSync(input('a.json'), '9');
  mkdirSync(output('a.json.gz.partial'));
  expect(await run()).toMatchObject({ code: 1 });
  expect(outputs()).toEqual(FILES);

  rmSync(output('a.json.gz.partial'), { recursive: true });
  expect(await run()).toEqual(written(1));
  expect(outputs()).toEqual({ ...FILES, 'a.json': '9' });
});
