import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT, start, temporaryFolder } from '../../support/programs.js';

const JOB = join(ROOT, 'examples/recipes/map-reduce.ts');

function salesFolder(): string {
  const folder = temporaryFolder();
  writeFileSync(join(folder, 'a'), '[{"country":"FR","cents":250},{"country":"JP","cents":100}]');
  writeFileSync(join(folder, 'b'), '[{"country":"FR","cents":50},{"country":"PE","cents":7}]');
  return folder;
}

test('adds up all files by region', async () => {
  expect(await start('node', [JOB, 'a', 'b'], salesFolder()).ended).toMatchObject({
    code: 0,
    stdout: "[ [ 'Asia', 100 ], [ 'Europe', 300 ], [ 'Other', 7 ] ]\n",
  });
});

test('prints no total if a file fails', async () => {
  expect(await start('node', [JOB, 'a', 'missing', 'b'], salesFolder()).ended).toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringContaining('No total: TaskError'),
  });
});

test('reads a file with a byte order mark and CRLF', async () => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, 'a'), '\uFEFF[\r\n{"country":"FR","cents":250}\r\n]\r\n\r\n');
  expect(await start('node', [JOB, 'a'], folder).ended).toMatchObject({ code: 0, stdout: "[ [ 'Europe', 250 ] ]\n" });
});

test.each([
  ['an amount in quotes', '[{"country":"FR","cents":"250"}]', 'c has an invalid sale'],
  ['an amount that JSON.parse rounds', '[{"country":"FR","cents":9007199254740993}]', 'c has an invalid sale'],
  ['a sale without a country', '[{"Country":"FR","cents":1}]', 'c has an invalid sale'],
  ['a total that would be rounded', '[{"country":"FR","cents":9007199254740991}]', 'Europe is too large'],
  ['UTF-16', Buffer.from('\uFEFF[]', 'utf16le'), 'not valid for encoding utf-8'],
])('prints no total for %s', async (_, content, cause) => {
  const folder = salesFolder();
  writeFileSync(join(folder, 'c'), content);
  expect(await start('node', [JOB, 'a', 'c'], folder).ended).toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringContaining(cause),
  });
});

test('prints no total after Ctrl-C', async () => {
  const folder = salesFolder();
  execFileSync('mkfifo', [join(folder, 'pipe')]);
  const job = start('node', [JOB, 'pipe', ...Array(20_000).fill('a')], folder);
  // Opening a named pipe waits for its reader, so the first task is running.
  const pipe = await open(join(folder, 'pipe'), 'w');
  job.signal('SIGINT');
  await pipe.writeFile('[]');
  await pipe.close();
  const ended = await job.ended;
  expect(ended).toMatchObject({ code: 130, stdout: '', stderr: expect.stringContaining('No total: PoolClosedError') });
  expect(ended.stderr).not.toMatch(/^ +at |Warning/m);
});
