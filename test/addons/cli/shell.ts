import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { withCommand } from '../../support/command.js';
import { runProgram } from '../../support/launch.mjs';
import { fixture } from '../../support/pools.js';
import { ROOT, temporaryFolder } from '../../support/programs.js';

const ECHO = fileURLToPath(fixture('cli/returns-task.worker.mjs'));
export const STDIO = fileURLToPath(fixture('cli/uses-stdio.worker.mjs'));
const LOOKUP = fileURLToPath(fixture('cli/lookup.worker.mjs'));
const env = { ...withCommand(), ECHO, STDIO, LOOKUP, ROOT };
export const lines = (values: readonly unknown[]): string =>
  values.map((value) => `${JSON.stringify(value)}\n`).join('');
export const numbers = (count: number): string => lines(Array.from({ length: count }, (_, at) => at + 1));

/** Runs a script in a new folder that has these files. */
export async function shell(script: string, files: Record<string, string> = {}) {
  const cwd = temporaryFolder();
  for (const [name, content] of Object.entries(files)) writeFileSync(join(cwd, name), content);
  const { stdout, stderr } = await runProgram('bash', ['-c', script], { cwd, env, input: '', reject: false });
  return {
    stdout,
    stderr,
    names: readdirSync(cwd).sort(),
    read: (name: string) => readFileSync(join(cwd, name), 'utf8'),
  };
}
