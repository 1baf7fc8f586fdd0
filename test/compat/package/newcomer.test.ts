// The walk of a newcomer who has a checkout and its README, and nothing else: each command of the README in its order,
// and what is seen. It begins in a folder in which nothing is installed or built.
import { exec } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, relative } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ROOT } from '../../support/programs.js';
import { npmEnvironment } from './user-environment.js';

const readme = readFileSync(join(ROOT, 'README.md'), 'utf8');
const NOT_IN_A_CHECKOUT = new Set(['node_modules', 'dist', 'build', 'coverage', '.git', '.cache']);
/** Node runs TypeScript from this version on. */
const RUNS_TYPESCRIPT = 'typescript' in process.features;

let home: string;
let folder: string;

beforeAll(() => {
  home = realpathSync(mkdtempSync(join(tmpdir(), 'rearguard-newcomer-')));
  folder = join(home, 'checkout');
  cpSync(ROOT, folder, { recursive: true, filter: (path) => !NOT_IN_A_CHECKOUT.has(basename(relative(ROOT, path))) });
});
afterAll(() => rmSync(home, { recursive: true, force: true }));

/** Runs a command of the README in the folder where the newcomer is, and returns all that it prints. */
async function type(command: string): Promise<string> {
  expect(readme, 'the README shows this command').toContain(command);
  const env = { ...npmEnvironment(), npm_config_yes: 'true', npm_config_prefer_offline: 'true' };
  const { stdout, stderr } = await promisify(exec)(command, { cwd: folder, env, maxBuffer: 2 ** 26 });
  return stdout + stderr;
}

/** Saves a file as the README shows it. */
function paste(file: string): string {
  const code = readme.split(`<!-- file: docs/snippets/readme/${file} -->\n\`\`\`ts\n`)[1]?.split('```')[0];
  if (code === undefined) throw new Error(`the README does not show ${file}`);
  writeFileSync(join(folder, file), code);
  return code;
}

test('from a fresh checkout to a typed pool in which a faulty task is isolated', async () => {
  // The package, in a project of one's own.
  expect(await type('npm ci && npm pack --pack-destination ..')).toMatch(/^rearguard-.*\.tgz$/m);
  await type('mkdir ../hashes');
  folder = join(home, 'hashes');
  await type('npm init -y && npm pkg set type=module');
  await type('npm install ../rearguard-0.1.0.tgz rxjs');

  // A pipe. The task that cannot be solved is named, and all others have their results.
  paste('pipe.ts');
  paste('hash.worker.ts');
  const printed = await type(RUNS_TYPESCRIPT ? 'node pipe.ts' : 'npx tsx pipe.ts');
  expect(printed).toMatch(/^every task has its outcome$/m);
  expect(printed).toMatch(/^node_modules: .*EISDIR/m);
  const lines = readFileSync(join(folder, 'hashes.txt'), 'utf8').split('\n');
  for (const file of ['package.json', 'hash.worker.ts', 'pipe.ts'])
    expect(lines).toContainEqual(expect.stringMatching(new RegExp(`^[\\da-f]{64} ${file}$`)));

  // A single task.
  const pool = paste('pool.ts');
  // The guide "Pipelines" has one more program for this worker.
  cpSync(join(ROOT, 'docs/snippets/readme/stream.ts'), join(folder, 'stream.ts'));
  const run = async (name: string): Promise<string> => {
    const command = `${RUNS_TYPESCRIPT ? 'node' : 'npx --prefer-offline tsx'} ${name}.ts`;
    return (await promisify(exec)(command, { cwd: folder, env: npmEnvironment() })).stdout;
  };
  expect(await run('pool')).toMatch(/^[\da-f]{64}$/m);
  expect(await run('stream')).toMatch(/^[\da-f]{64} package\.json\n[\s\S]*^every task has its outcome$/m);

  // The pool is typed.
  const flags = '--noEmit --strict --module nodenext --target es2023 --allowImportingTsExtensions --skipLibCheck';
  const compile = (file: string) =>
    promisify(exec)(
      `"${process.execPath}" "${join(ROOT, 'node_modules/@typescript/native/bin/tsc')}" ${flags} --types node --typeRoots "${join(ROOT, 'node_modules/@types')}" ${file}`,
      { cwd: folder },
    ).then(
      () => '',
      ({ stdout }: { stdout: string }) => stdout,
    );
  expect(await compile('pool.ts')).toBe('');
  expect(await compile('pipe.ts')).toBe('');
  writeFileSync(join(folder, 'wrong.ts'), pool.replace("run('package.json')", 'run(42)'));
  expect(await compile('wrong.ts')).toMatch(
    /^wrong\.ts\(\d+,\d+\): error TS2345: Argument of type 'number' is not assignable to parameter of type 'string'/,
  );
});
