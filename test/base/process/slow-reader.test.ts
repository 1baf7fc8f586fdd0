import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import { fixture } from '../../support/pools.js';
import { USER_ENV } from '../../support/programs.js';

/** Reads the output of a shell command only after the program has found it full, and counts the whole records. */
async function recordsOf(command: string): Promise<number> {
  const shell = spawn('sh', ['-c', command, process.execPath], {
    cwd: fileURLToPath(fixture('processes')),
    env: USER_ENV,
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
    detached: true,
  });
  onTestFinished(() => {
    if (shell.exitCode === null) process.kill(-(shell.pid as number), 'SIGKILL');
  });
  await once(shell.stdio[3] as Readable, 'readable');
  const [stdout, stderr] = [shell.stdout, shell.stderr] as [Readable, Readable];
  const [out, errors] = await Promise.all([text(stdout), text(stderr), once(shell, 'exit')]);
  return `${out}${errors}`.match(/^record\.{1994}$/gm)?.length ?? 0;
}

const describeOnLinux = describe.runIf(process.platform === 'linux');

describeOnLinux('while nobody reads the log of a worker process', () => {
  it.each(['log', 'error', 'log exit', 'log | cat', 'error 2>&1 | cat'])(
    'the main thread goes on: %s',
    async (args) => {
      expect(await recordsOf(`"$0" stalled-log.mjs ${args}`)).toBe(500);
    },
  );

  it('the main thread goes on after a subprocess has used the pipe', async () => {
    expect(await recordsOf('"$0" stalled-log.mjs log subprocess | cat')).toBe(500);
  });

  it('a worker starts although its preload prints', async () => {
    expect(await recordsOf('"$0" --require ./logger.cjs starts-at-full-log.mjs')).toBe(1);
  });

  it.each([
    '"$0" --require ./logger.cjs stalled-log.mjs log',
    '"$0" --import ./logger.cjs stalled-log.mjs error',
    'NODE_OPTIONS="--require ./logger.cjs" "$0" stalled-log.mjs logger | cat',
  ])('a preload that prints costs no lines: %s', async (command) => {
    expect(await recordsOf(command)).toBe(500);
  });
});

// A subprocess makes the socket blocking, and its writes would fail with EAGAIN if the pool undid that.
describeOnLinux('workers that start and end leave a shared socket as it is', () => {
  it.each([
    ['return', 'host', 'blocking'],
    ['exit', 'worker', 'blocking'],
    ['kill', 'worker', 'blocking'],
    ['exit', 'nobody', 'non-blocking'],
    ['nested', 'nobody', 'non-blocking'],
    ['nested', 'host', 'blocking'],
  ])('%s, after a subprocess of %s', async (end, subprocessOf, mode) => {
    const file = fileURLToPath(fixture('processes/shared-socket.mjs'));
    const program = spawn(process.execPath, [file, end, subprocessOf], { env: USER_ENV });
    expect(await text(program.stdout)).toBe(`${mode}\n${mode}\n`);
  });
});

describeOnLinux('a worker that shares a socket keeps its output and exit code', () => {
  const permissions = [
    '--permission',
    '--allow-worker',
    '--allow-child-process',
    '--allow-net',
    '--allow-fs-read=*',
    '--allow-fs-write=/dev/shm/*',
  ];

  it.each([
    ['closing stdout', []],
    ['replacing stdout', []],
    ['running its exit handlers', []],
    ['a task under the permission model', permissions],
  ])('after %s', async (step, flags) => {
    const file = fileURLToPath(fixture('processes/exit-on-socket.mjs'));
    const program = spawn(process.execPath, [...flags, file, step], { env: USER_ENV });
    const [output, [code]] = await Promise.all([text(program.stdout), once(program, 'exit'), text(program.stderr)]);
    expect(output).toContain('last line\nworker 1 exited with code 7');
    expect(code).toBe(0);
  });
});
