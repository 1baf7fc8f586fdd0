import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { onTestFinished } from 'vitest';

const COMMAND = fileURLToPath(new URL('../../dist/node/cli/rearguard.js', import.meta.url));

/** A non-interactive user environment, without the variables of the test run. */
const env = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(VITEST|NODE_|npm_|CI$|NO_COLOR$|FORCE_COLOR$)/.test(name)),
);

/** An environment in which a shell finds the command `rearguard`, as after an installation. */
export function withCommand(from: NodeJS.ProcessEnv = env): NodeJS.ProcessEnv {
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-bin-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, 'rearguard'), `#!/bin/sh\nexec "${process.execPath}" "${COMMAND}" "$@"\n`, {
    mode: 0o755,
  });
  return { ...from, PATH: `${folder}${delimiter}${from.PATH}` };
}

export interface CommandEnding {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Starts the command `rearguard` with open pipes. It does not outlive its test. */
export function startCommand(args: readonly string[], cwd?: string): ChildProcessWithoutNullStreams {
  const child = spawn(process.execPath, [COMMAND, ...args], { env, cwd });
  // It may end before it has read everything.
  child.stdin.on('error', () => undefined);
  onTestFinished(() => void child.kill('SIGKILL'));
  return child;
}

/** Resolves when the process has ended and everything that it wrote was read. */
export async function endOf(child: ChildProcessWithoutNullStreams): Promise<CommandEnding> {
  const code = new Promise<number | null>((resolve) => child.on('close', resolve));
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr)]);
  return { code: await code, stdout, stderr };
}

/** Runs the command with this text as its standard input. */
export function runCommand(
  args: readonly string[],
  input: string | Uint8Array = '',
  cwd?: string,
): Promise<CommandEnding> {
  const child = startCommand(args, cwd);
  const ending = endOf(child);
  child.stdin.end(input);
  return ending;
}
