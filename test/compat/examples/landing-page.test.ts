import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { newProject, ROOT, start } from '../../support/programs.js';

const EXAMPLE = join(ROOT, 'docs/snippets/landing-page');

const hash = (file: string): string => createHash('sha256').update(readFileSync(file)).digest('hex');

test('the example of one task prints its hash', async () => {
  const home = newProject(EXAMPLE);
  const ending = await start('node', ['pool.js'], home).ended;
  expect(ending).toEqual({ code: 0, stdout: `${hash(join(home, 'package.json'))}\n`, stderr: '' });
});

test('the example of a stream prints the hash of every file', async () => {
  const home = newProject(EXAMPLE);
  const { code, stdout, stderr } = await start('node', ['stream.js'], home).ended;
  const files = readdirSync(home).filter((name) => name !== 'node_modules');
  const lines = stdout.trimEnd().split('\n');
  expect({ code, stderr, last: lines.pop() }).toEqual({ code: 0, stderr: '', last: 'done' });
  expect(lines.sort()).toEqual(files.map((name) => `${hash(join(home, name))} ${name}`).sort());
});
