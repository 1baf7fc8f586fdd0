import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { runCommand, startCommand } from '../support/command.js';
import { temporaryFolder } from '../support/programs.js';

describe('rearguard run -- PROGRAM', () => {
  it('passes any name, and keeps the failed ones in a file that is input again', async () => {
    const folder = temporaryFolder();
    const names = Buffer.from('\xef\xbb\xbfa b\0"\'$(x)\0two\nlines\r\0-n\0caf\xe9\0caf\xe8\0\0same\0same\0', 'latin1');
    const failing = await runCommand(['run', '-0k', '--dead', 'dead', '--', 'false'], names, folder);
    expect(failing.code).toBe(1);
    expect(readFileSync(join(folder, 'dead'))).toEqual(names);
    const args = ['run', '-0k', 'dead', '--journal', 'job', '--resume', '--', 'printf', '%s\\0'];
    expect(await buffer(startCommand(args, folder).stdout)).toEqual(names);
    expect(await buffer(startCommand(['journal', 'job', '--results'], folder).stdout)).toHaveLength(names.length);
    expect(await runCommand(args, '', folder)).toEqual({
      code: 0,
      stdout: '',
      stderr: expect.stringContaining('9 done'),
    });
    expect((await runCommand(args.with(-1, 'other'), '', folder)).stderr).toContain('printf other');
  });

  it('runs as many at a time as it is told, keeps their output together, and gives them no input', async () => {
    const folder = temporaryFolder();
    const lines = Array.from({ length: 20 }, (_, number) => `${number}\n`);
    const meet = 'echo >> here; until [ $(wc -l < here) -ge 20 ]; do sleep 0.05; done';
    const script = `cat; echo {}; echo {} >&2; ${meet}; echo {} > /dev/stdout; echo {} > /dev/stderr`;
    const twice = lines.map((line) => line + line).join('');
    const ending = await runCommand(['run', '-j20', '-k', '--shell', '--', script], lines.join('\n'), folder);
    expect(ending).toEqual({ code: 0, stdout: twice, stderr: twice });
  });

  it('passes large binary output on as it is', async () => {
    const folder = temporaryFolder();
    const [a, b] = [251, 241].map((period) => Buffer.alloc(3e6, Buffer.from([...Array(period).keys()]))) as [
      Buffer,
      Buffer,
    ];
    writeFileSync(join(folder, 'a'), a);
    writeFileSync(join(folder, 'b'), b);
    const child = startCommand(['run', '-k', '-j2', '--', 'cat'], folder);
    child.stdin.end('a\nb');
    expect((await buffer(child.stdout)).equals(Buffer.concat([a, b]))).toBe(true);
  });

  it('prints the last attempt of a failure, and keeps its exit code and last lines', async () => {
    const folder = temporaryFolder();
    const script = 'echo >> tries; wc -l < tries | tr -d " "; printf why >&2; exit {}';
    expect(await runCommand(['run', '--retry', '2', '--journal', 'job', '--shell', '--', script], '3', folder)).toEqual(
      {
        code: 1,
        stdout: '2\n',
        stderr: 'why\nrearguard run: "3": exit code 3\n',
      },
    );
    expect(readFileSync(join(folder, 'job'), 'utf8')).toContain('exit code 3\\nwhy');
  });

  it.each([
    ['no-such-program', 127, 'there is no program no-such-program'],
    ['./text', 126, './text is not executable'],
    ['./{}', 1, '"text": cannot be started: it is not executable'],
  ])('cannot start %s', async (program, code, message) => {
    const folder = temporaryFolder();
    writeFileSync(join(folder, 'text'), '');
    const ending = await runCommand(['run', '--', program], 'text\n', folder);
    expect(ending).toEqual({ code, stdout: '', stderr: expect.stringContaining(message) });
  });

  it('writes each result to --output once, and nothing of a failure', async () => {
    const folder = temporaryFolder();
    const args = ['run', '-k', '--journal', 'job', '--output', 'out', '--retry-failed', '--shell', '--'];
    const run = () => runCommand([...args, 'printf {}; echo {}! >&2; test {} != b -o -e go'], 'a\nb\nc\n', folder);
    expect((await run()).code).toBe(1);
    expect(readFileSync(join(folder, 'out'), 'utf8')).toBe('ac');
    writeFileSync(join(folder, 'go'), '');
    const ending = await run();
    expect(ending).toMatchObject({ code: 0, stdout: '', stderr: expect.not.stringContaining('a!') });
    expect(ending.stderr).toContain('normal if an earlier run left a task out');
    expect(readFileSync(join(folder, 'out'), 'utf8')).toBe('abc');
  });

  it('fails only the command that kills the process which has started it', async () => {
    // There are more commands than launchers. The others go on until the bad one has run a second time.
    const others = Array.from({ length: 16 }, (_, number) => `${number}\n`).join('');
    const wait = (test: string) => `until ${test}; do sleep 0.05; done`;
    const killer = `${wait('[ $(wc -l < here) -ge 17 ]')}; echo x >> again; kill -9 $PPID`;
    const script = `echo >> here; if [ {} = bad ]; then ${killer}; else ${wait('[ $(grep -c . again) -ge 2 ]')}; echo {}; fi`;
    const folder = temporaryFolder();
    writeFileSync(join(folder, 'again'), '');
    const args = ['run', '-j17', '-k', '--shell', '--', script];
    expect(await runCommand(args, `bad\n${others}`, folder)).toEqual({
      code: 1,
      stdout: others,
      stderr: 'rearguard run: "bad": the process that starts the commands was killed by SIGKILL\n',
    });
  });

  it('starts no command after a failure, with --halt', async () => {
    const { code, stdout } = await runCommand(
      ['run', '-j1', '--halt', '--shell', '--', 'echo {}; exit {}'],
      '0\n1\n0\n',
    );
    expect({ code, stdout }).toEqual({ code: 1, stdout: '0\n1\n' });
  });

  it('ends the other commands with --halt now, and they stay open', async () => {
    const args = ['run', '-j2', '-k', '--halt', 'now', '--shell', '--', 'test {} = long && sleep 1000'];
    expect(await runCommand(args, 'long\nbad\n')).toEqual({
      code: 1,
      stdout: '',
      stderr: 'rearguard run: "bad": exit code 1\nrearguard run: 0 done, 1 failed, 1 read but not done\n',
    });
  });
});
