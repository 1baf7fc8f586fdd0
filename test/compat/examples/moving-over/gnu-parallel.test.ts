import { copyFileSync, cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { withCommand } from '../../../support/command.js';
import { newProject, ROOT, runExample, start } from '../../../support/programs.js';

const FILES = ['LICENSE', 'README.md', 'package.json'];
const shell = (file: string) => start('sh', [`docs/snippets/moving-over/gnu-parallel/before/${file}`]).ended;
const sorted = (text: string) => text.split('\n').sort();

test('parallel, xargs and rearguard print the same', async () => {
  const parallel = await shell('parallel.sh');
  expect(parallel).toEqual({ code: 0, stdout: expect.stringMatching(/^\w{64} {2}LICENSE\n/), stderr: '' });
  expect(await runExample('docs/snippets/moving-over/gnu-parallel/after/main.js', ...FILES)).toEqual(parallel);
  // xargs prints as the commands finish.
  expect(sorted((await shell('xargs.sh')).stdout)).toEqual(sorted(parallel.stdout));
});

test('parallel and the command print the same', async () => {
  const home = newProject(join(ROOT, 'docs/snippets/moving-over/gnu-parallel'));
  for (const file of ['LICENSE', 'README.md']) copyFileSync(join(ROOT, file), join(home, file));
  cpSync(join(home, 'after'), home, { recursive: true });
  const before = await start('sh', ['before/parallel.sh'], home).ended;
  expect(before).toMatchObject({ code: 0, stderr: '' });
  const environment = { PATH: withCommand().PATH as string };
  expect(await start('sh', ['command.sh'], home, environment).ended).toEqual(before);
});

test('after a failed command, parallel and xargs go on, and rearguard stops', async () => {
  const files = ['missing', ...FILES];
  const parallel = await start('parallel', ['sha256sum', ':::', ...files]).ended;
  expect([parallel.code, sorted(parallel.stdout.trim())]).toEqual([1, expect.objectContaining({ length: 3 })]);
  const xargs = await start('sh', ['-c', `printf '%s\\n' ${files.join(' ')} | xargs -n 1 sha256sum`]).ended;
  expect([xargs.code, sorted(xargs.stdout.trim())]).toEqual([123, expect.objectContaining({ length: 3 })]);
  const rearguard = await runExample('docs/snippets/moving-over/gnu-parallel/after/main.js', ...files);
  expect(rearguard).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining('task 0 failed') });
});
