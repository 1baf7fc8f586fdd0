import { spawn } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { installPackage } from '../package/install-package.js';
import { userEnvironment } from '../package/user-environment.js';

export const SUITE = fileURLToPath(new URL('./suite/', import.meta.url));

/** The suite imports it with this path, here and where it is installed. */
const CELLS = 'test/fixtures/shared-cells.mjs';

/**
 * A process that is silent for this long is considered hung. Checks that wait for other programs have no other
 * timeout.
 */
const SILENCE_MS = 180_000;

/** The report that run.mjs prints for each check. */
interface Report {
  readonly name: string;
  /** Undefined if the check passed. */
  readonly error?: string;
  readonly abilities: Readonly<Record<string, string>>;
}

export interface Run {
  readonly reports: readonly Report[];
  /** How the process ended, including its stderr if it did not exit normally. */
  readonly end: string;
}

/** Creates a project with the suite, and installs the packed package in it. Returns its folder. */
export async function installSuite(): Promise<string> {
  const home = await installPackage('runtimes');
  cpSync(SUITE, join(home, 'test/compat/runtimes/suite'), { recursive: true });
  cpSync(fileURLToPath(new URL(`../../../${CELLS}`, import.meta.url)), join(home, CELLS));
  return home;
}

/** One file of checks, and the isolation of its workers. */
export interface Part {
  readonly file: string;
  readonly isolation: 'thread' | 'process';
}

/** Runs a part of the suite in a runtime. */
export function runChecks(
  home: string,
  [program = '', ...args]: readonly string[],
  { file, isolation }: Part,
): Promise<Run> {
  const child = spawn(program, [...args, 'test/compat/runtimes/suite/run.mjs', file, isolation], {
    cwd: home,
    env: {
      ...userEnvironment(),
      TMPDIR: home,
      DENO_DIR: join(home, '.deno'),
      DENO_NO_UPDATE_CHECK: '1',
      NO_COLOR: '1',
    },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const written = { stdout: '', stderr: '' };
  const silence = setTimeout(() => child.kill('SIGKILL'), SILENCE_MS);
  for (const stream of ['stdout', 'stderr'] as const) {
    child[stream].setEncoding('utf8').on('data', (text: string) => {
      written[stream] += text;
      silence.refresh();
    });
  }
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code) => {
      clearTimeout(silence);
      const reports = written.stdout.split('\n').filter((line) => line.startsWith('{"name":'));
      resolve({
        reports: reports.map((line) => JSON.parse(line)),
        end: code === 0 ? 'by itself' : `${code === null ? 'hung, and was killed' : `code ${code}`}\n${written.stderr}`,
      });
    });
  });
}
