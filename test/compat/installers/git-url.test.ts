// Installs the last commit from a git URL.
import { cpSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { runProgram } from '../../support/launch.mjs';
import { ROOT, temporaryFolder } from '../../support/programs.js';
import { RUNTIMES } from '../../support/runtimes.mjs';
import { npmEnvironment } from '../package/user-environment.js';

const GIT_URL = `git+${pathToFileURL(join(ROOT, '.git')).href}`;
const TOOLS = join(ROOT, 'test/compat/installers/node_modules');
const NPM_12 = `node "${TOOLS}/npm/bin/npm-cli.js" install --allow-git=root`;
const programOf = (runtime: string) => RUNTIMES.find(({ name }) => name === runtime)?.command[0] as string;

/** Installs the package with a command, and runs an example that uses a worker. */
async function runAfter(command: string, node: string) {
  const cwd = temporaryFolder();
  cpSync(join(ROOT, 'build/examples/getting-started'), cwd, { recursive: true });
  writeFileSync(join(cwd, 'package.json'), '{ "private": true, "type": "module" }');
  const env = { ...npmEnvironment(), PATH: `${dirname(programOf(node))}${delimiter}${process.env.PATH}` };
  await runProgram(`${command} "${GIT_URL}" rxjs`, { cwd, env, shell: true });
  return runProgram(programOf(node), ['run.js'], { cwd, env, reject: false });
}

test.each([
  ['Yarn 1', `node "${TOOLS}/yarn/bin/yarn.js" add --registry "$(npm config get registry)"`, 'Node'],
  ['npm 12', NPM_12, 'Node'],
])('%s builds the package', async (_, command, node) => {
  expect(await runAfter(command, node)).toMatchObject({ exitCode: 0, stdout: '168 primes\n' });
});
