import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { runCommand, startCommand, withCommand } from '../../../support/command.js';
import { gate } from '../../../support/gate.js';
import { job } from '../../../support/journaled.js';
import { anyWorker } from '../../../support/pools.js';
import { describeOnPosix } from '../../../support/posix.js';
import { start, temporaryFolder } from '../../../support/programs.js';

const SECRET = 'hunter2';
const ANY = fileURLToPath(anyWorker);
const RUN = ['run', ANY, '--size', '1'];
const line = (task: object): string => `${JSON.stringify({ password: SECRET, ...task })}\n`;
const good = (value: unknown): string => line({ do: 'echo', value });
const bad = (message: string): string => line({ do: 'throw', message });

function folderWith(files: Record<string, string>): string {
  const folder = temporaryFolder();
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
  return folder;
}

/** Returns what a log calls each task that has thrown, by the message of its error. */
function placesIn(log: string): object {
  expect(log).not.toContain(SECRET);
  const failures = [...log.matchAll(/^rearguard run: (.*): TypeError: (\w+)/gm)];
  return Object.fromEntries(failures.map(([, place, message]) => [message, place]));
}

describe('the log of rearguard run', () => {
  it.each(['', '--ordered --journal job'])('names the file and line of each failed task: %s', async (flags) => {
    const folder = folderWith({ a: `${bad('first')}\n{\n${good(1)}${bad('second')}`, b: `\n${bad('fourth')}` });
    const args = [...RUN, 'a', '-', 'b', ...flags.split(' ').filter(Boolean)];
    const { stderr } = await runCommand(args, bad('third'), folder);
    expect(placesIn(stderr)).toEqual({ first: 'a:1', second: 'a:5', third: 'stdin:1', fourth: 'b:2' });
  });

  it.each(['', '--ordered'])('counts the lines that a journal skips, and names none for a replay: %s', async (flag) => {
    const folder = temporaryFolder();
    const args = [...RUN, ...`--journal job --resume --output out ${flag}`.trim().split(' ')];
    await runCommand(args, good(1) + bad('old') + good(2), folder);
    const { stderr } = await runCommand(args, good(2) + good(1) + bad('new') + bad('old'), folder);
    expect(placesIn(stderr)).toEqual({ old: 'a task of an earlier run', new: 'stdin:3' });
  });

  it('names no line for a child task, whether this run or an earlier one has added it', async () => {
    const folder = temporaryFolder();
    const args = [...RUN, '--journal', 'job'];
    const tasks = good(1) + line({ do: 'parent', children: [JSON.parse(bad('child'))] });
    expect(placesIn((await runCommand(args, tasks, folder)).stderr)).toEqual({ child: 'a child task' });
    const { stderr } = await runCommand([...args, '--retry-failed', '--only-new'], tasks + bad('new'), folder);
    expect(placesIn(stderr)).toEqual({ child: 'a task of an earlier run', new: 'stdin:3' });
  });

  it('names the line of the task that stops --fail-fast behind a task that is not done', async () => {
    const held = gate('process');
    const { child, ended } = startCommand(['run', ANY, ...'--fail-fast --ordered -j 2 --key site'.split(' ')]);
    child.stderr.on('data', (text) => String(text).includes('--fail-fast') && held.open());
    child.stdin.write(line({ do: 'gate', gate: held.cells, site: 'a' }));
    await held.arrived(1);
    child.stdin.write(`${line({ do: 'echo', site: 'a' })}\n${line({ do: 'throw', message: 'no', site: 'b' })}`);
    const { stderr } = await ended;
    expect(stderr).toContain('--fail-fast: stdin:4: ');
    expect(stderr).not.toContain(SECRET);
  });

  it.each([
    ['a later line', `1\n{"a":${SECRET}}\n`, [], 'stdin:2: SyntaxError: Unexpected token in JSON\n'],
    ['the first line', `${SECRET}\n`, [], 'stdin:1: Unexpected token in JSON. Each line'],
    ['a long number', '12345678901.23456789012\n', [], 'stdin:1: RangeError: a number would lose precision: round'],
    ['--worker-data', '', ['--worker-data', 'data'], 'one JSON value: Unexpected token in JSON\n'],
  ])('does not quote the invalid JSON of %s', async (_, input, flags, message) => {
    const folder = folderWith({ 'worker.mjs': 'export default (task) => task;', data: SECRET });
    const { stderr } = await runCommand(['run', 'worker.mjs', '--size', '1', ...flags], input, folder);
    expect(stderr).toContain(message);
    expect(stderr).not.toMatch(/hunter|12345/);
  });

  it('leaves out a task whose result cannot be printed, and so does that of rearguard journal', async () => {
    const folder = folderWith({ 'worker.mjs': 'export default (task) => Object.assign(task, { itself: task });' });
    const args = ['run', 'worker.mjs', '--size', '1'];
    const problem = 'not serializable as JSON: it contains a circular reference\n';
    const plain = await runCommand(args, good(1), folder);
    expect(plain.stderr).toBe(`rearguard run: a task: Error: the result is ${problem}`);
    const journaled = await runCommand([...args, '--journal', 'job'], good(1), folder);
    expect(journaled.stderr).toContain(`rearguard run: stdin:1: Error: the result is ${problem.trim()}`);
    const { path, run } = job();
    const circle: unknown[] = [];
    circle.push(circle);
    await run({ scheduler: [SECRET], id: String, solve: () => circle });
    expect((await runCommand(['journal', path, '--results'])).stderr).toBe(`rearguard journal: a task: ${problem}`);
  });

  it('does not quote a changed task that is its own id', async () => {
    const folder = folderWith({ 'worker.mjs': 'export default () => 1;' });
    const args = ['run', 'worker.mjs', '--size', '1', '--journal', 'job', '--resume', '--only-new'];
    await runCommand([...args, '--lines'], good(1), folder);
    const { stderr } = await runCommand(args, good(1), folder);
    expect(stderr).toContain('a task has changed since an earlier run');
    expect(stderr).not.toContain(SECRET);
  });
});

describeOnPosix('a terminal', () => {
  it('shows a failed task after its line, and the text of a JSON error', async () => {
    const folder = folderWith({ tasks: `${bad('no')}${SECRET}\n` });
    const command = `rearguard run "${ANY}" tasks --size 1 --progress never`;
    const env = { ...withCommand(), SHELL: '/bin/sh' };
    const { stdout } = await start('script', ['-qec', command, '/dev/null'], folder, env).ended;
    expect(stdout).toContain(`rearguard run: tasks:1: ${bad('no').trim()}: TypeError: no`);
    expect(stdout).toMatch(/tasks:2: SyntaxError: .*hunter2/);
  });
});

describeOnPosix('under the umask 022', () => {
  const run = `rearguard run "${ANY}" --size 1 --dead dead`;

  /** Runs a script, and returns the permissions of the files that it then lists. */
  async function modesAfter(script: string, names: string): Promise<string[]> {
    const folder = folderWith({ tasks: bad('no') + good(1) });
    const all = `umask 022; { ${script}; } > results; ls -l ${names} | cut -c 1-10`;
    const { stdout } = await start('sh', ['-c', all], folder, withCommand()).ended;
    expect(readFileSync(join(folder, 'dead'), 'utf8')).toContain(SECRET);
    return stdout.trimEnd().split('\n');
  }

  it.each([
    ['a new run', `${run} tasks`],
    [
      'a resumed run',
      `${run} tasks --journal job --output out; rm dead; ${run} tasks --journal job --output out --resume`,
    ],
  ])('only the owner can read a file of --dead that %s creates', async (_, script) => {
    expect(await modesAfter(script, 'dead')).toEqual(['-rw-------']);
  });

  it('an existing file of --dead keeps its mode, also when its old failures move', async () => {
    const script = `echo old > dead; chmod 640 dead; ${run} tasks; cat tasks | ${run}`;
    expect(await modesAfter(script, 'dead dead.previous')).toEqual(['-rw-r-----', '-rw-r-----']);
  });

  it('only the owner can read the journal and the copies of unfinished writes that a kill leaves', async () => {
    const folder = temporaryFolder();
    const script = `umask 022; exec ${run} --journal job --ordered >> results`;
    const running = start('sh', ['-c', script], folder, withCommand(), { stdin: 'pipe' });
    running.child.stdin.write(good(1) + bad('no'));
    await running.until('stderr', /TypeError/);
    await running.kill('SIGKILL');
    const names = ['job', 'job-wal', 'job-shm', 'job.writing-results'];
    expect(names.map((name) => statSync(join(folder, name)).mode & 0o777)).toEqual(names.map(() => 0o600));
  });
});
