import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Ending } from './launch.mjs';
import { type Running, start, USER_ENV } from './programs.js';

const COMMAND = fileURLToPath(new URL('../../dist/node/cli/rearguard.js', import.meta.url));

/** An environment in which a shell finds the command `rearguard`, as after an installation. */
export function withCommand(from: NodeJS.ProcessEnv = USER_ENV): NodeJS.ProcessEnv {
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-bin-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, 'rearguard'), `#!/bin/sh\nexec "${process.execPath}" "${COMMAND}" "$@"\n`, {
    mode: 0o755,
  });
  return { ...from, PATH: `${folder}${delimiter}${from.PATH}` };
}

/** Starts the command `rearguard` with its standard input open. */
export const startCommand = (args: readonly string[], cwd?: string, settings?: NodeJS.ProcessEnv): Running =>
  start('node', [COMMAND, ...args], cwd, settings, { stdin: 'pipe' });

/** Runs the command with this text as its standard input. */
export function runCommand(args: readonly string[], input: string | Uint8Array = '', cwd?: string): Promise<Ending> {
  const { child, ended } = startCommand(args, cwd);
  child.stdin.end(input);
  return ended;
}
