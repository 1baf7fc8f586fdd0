// Installs the last commit from a git URL.
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { runProgram } from '../../support/launch.mjs';
import { ROOT, temporaryFolder } from '../../support/programs.js';
import { npmEnvironment } from '../package/user-environment.js';

const TOOLS = join(ROOT, 'test/compat/installers/node_modules');

/** Yarn needs a folder whose name ends in `.git`, and in a worktree the repository's own `.git` is a file. */
async function gitUrl(): Promise<string> {
  const clone = join(temporaryFolder(), 'rearguard.git');
  await runProgram('git', ['clone', '--bare', ROOT, clone]);
  return `git+${pathToFileURL(clone).href}`;
}

test.each([
  ['Yarn 1', `node "${TOOLS}/yarn/bin/yarn.js" add --registry "$(npm config get registry)"`],
  ['npm 12', `node "${TOOLS}/npm/bin/npm-cli.js" install --allow-git=root`],
])("%s builds the package, which runs the README's first example", async (_, install) => {
  const cwd = temporaryFolder();
  const env = npmEnvironment();
  cpSync(join(ROOT, 'examples/getting-started'), cwd, { recursive: true });
  writeFileSync(join(cwd, 'package.json'), '{ "private": true, "type": "module" }');
  await runProgram(`${install} "${await gitUrl()}" rxjs`, { cwd, env, shell: true });

  const { stdout } = await runProgram(process.execPath, ['main.ts'], { cwd, env });
  expect(stdout).toBe('1229 primes below 10000\n9592 primes below 100000\n78498 primes below 1000000\n');
});
