// Git has a placeholder for each entry point in `dist`. See "Installing from Git" in scripts/README.md.
import { cpSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runProgram } from '../../support/launch.mjs';
import { ROOT, start, temporaryFolder } from '../../support/programs.js';

const { exports, bin } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
const git = async (...args: string[]) => (await runProgram('git', args, { cwd: ROOT })).stdout;
const tracked = (await git('ls-files', 'dist')).trim().split('\n');
const REMEDY = 'was not built. Run npm ci, npm run build and npm pack';

test('Git has a placeholder for each entry point, and no built file', async () => {
  const entryPoints = new Set(JSON.stringify([exports, bin]).match(/dist\/[\w/-]+\.c?js/g));
  expect(new Set(tracked)).toEqual(entryPoints);
  const withRemedy = await git('grep', '--cached', '--files-with-matches', '--fixed-strings', REMEDY, 'dist');
  expect(withRemedy.trim().split('\n')).toEqual(tracked);
});

test('Git does not show the built files that have replaced them', async () => {
  expect(await git('status', '--short', 'dist')).toBe('');
});

test.each([
  ['--input-type=module', '--eval', "import { workerPool } from 'rearguard'"],
  ['--eval', "require('rearguard/journal')"],
  ['--no-experimental-require-module', '--eval', "require('rearguard')"],
  [`node_modules/rearguard/${bin.rearguard}`],
])('without a build, Node names the remedy: %s %s', async (...args) => {
  const home = temporaryFolder();
  const installed = join(home, 'node_modules/rearguard');
  mkdirSync(installed, { recursive: true });
  cpSync(join(ROOT, 'package.json'), join(installed, 'package.json'));
  await git('checkout-index', '--ignore-skip-worktree-bits', `--prefix=${installed}/`, ...tracked);
  expect(await start('node', args, home).ended).toMatchObject({ code: 1, stderr: expect.stringContaining(REMEDY) });
});
