import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { withCommand } from '../../support/command.js';
import { newProject, ROOT, start } from '../../support/programs.js';

const guide = readFileSync(join(ROOT, 'docs/guides/cli.md'), 'utf8');

test('the first example prints the results and the failure that the guide shows', async () => {
  const home = newProject(join(ROOT, 'examples/cli'));
  const { code, stdout, stderr } = await start('sh', ['first.sh'], home, { PATH: withCommand().PATH as string }).ended;
  expect(code).toBe(3);
  for (const printed of [stdout, stderr]) expect(guide).toContain(`text\n${printed}\`\`\``);
});

test('the CSV example prints the results that the guide shows', async () => {
  const home = newProject(join(ROOT, 'examples/cli'));
  const { code, stdout, stderr } = await start('sh', ['csv.sh'], home, { PATH: withCommand().PATH as string }).ended;
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  expect(guide).toContain(`text\n${stdout}\`\`\``);
});

test('--outcomes prints each task with its result or error', async () => {
  const home = newProject(join(ROOT, 'examples/cli'));
  const { stdout } = await start('sh', ['outcomes.sh'], home, { PATH: withCommand().PATH as string }).ended;
  expect(stdout.trimEnd().split('\n')).toEqual([
    '{"task":{"id":1,"customer":"Ada","net":100},"result":{"id":1,"gross":120}}',
    '{"task":{"id":2,"customer":"Bo","net":-5},"error":{"name":"RangeError","message":"order 2 has a negative amount","at":"tax.worker.js:4:22"},"attempts":1}',
    '{"task":{"id":3,"customer":"Ada","net":40},"result":{"id":3,"gross":48}}',
  ]);
});

test('tasks that have failed are corrected with jq and solved again', async () => {
  const home = newProject(join(ROOT, 'examples/cli'));
  const { code, stdout, stderr } = await start('sh', ['again.sh'], home, { PATH: withCommand().PATH as string }).ended;
  expect({ code, stdout }).toEqual({ code: 0, stdout: '' });
  expect(stderr).toMatch(/^rearguard run: .*RangeError: order 2 has a negative amount \(tax\.worker\.js:4:\d+\)\n$/);
  expect(guide).toContain(`text\n${readFileSync(join(home, 'dead.ndjson'), 'utf8')}\`\`\``);
  const results = readFileSync(join(home, 'results.ndjson'), 'utf8').trim().split('\n');
  expect(results.sort()).toEqual(['{"id":1,"gross":120}', '{"id":2,"gross":6}', '{"id":3,"gross":48}']);
});

test('rerunning the command solves only the remaining tasks', async () => {
  const home = newProject(join(ROOT, 'examples/cli'));
  // The reader of the guide has the files of the previous example.
  await start('sh', ['again.sh'], home, { PATH: withCommand().PATH as string }).ended;
  const again = () => start('sh', ['journal.sh'], home, { PATH: withCommand().PATH as string }).ended;
  expect(await again()).toMatchObject({ code: 3, stderr: expect.stringContaining('a negative amount') });
  const results = readFileSync(join(home, 'taxed.ndjson'), 'utf8');
  expect(results.split('\n')).toHaveLength(3);
  expect(await again()).toMatchObject({ code: 3, stderr: expect.stringContaining('a negative amount') });
  expect(readFileSync(join(home, 'taxed.ndjson'), 'utf8')).toBe(results);
});
