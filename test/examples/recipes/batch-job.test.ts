// The recipe "A complete batch job", run as a program: interrupted or killed, resumed, and with invalid input.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { newProject, ROOT, runExample, start, startExample, temporaryFolder } from '../../support/programs.js';

const NAMES = ['a', 'b', 'c', 'd', 'e', 'f'].map((letter) => `${letter}.json`);
const EVERYTHING = Object.fromEntries(NAMES.map((name) => [name, JSON.stringify(name)]));

/** Creates an input folder in which each file contains its own name. */
function newJob() {
  const home = temporaryFolder();
  const [input, output] = [join(home, 'input'), join(home, 'output')];
  const write = (name: string, text: string | Buffer = JSON.stringify(name)) => {
    rmSync(join(input, name), { force: true });
    writeFileSync(join(input, name), text);
  };
  const startJob = (...args: string[]) => startExample('examples/recipes/batch-job.ts', input, output, ...args);
  mkdirSync(input);
  for (const name of NAMES) write(name);
  return {
    folders: [input, output] as const,
    write,
    start: startJob,
    /** Replaces a file with a named pipe, and resolves when the job's only worker has begun to read it. */
    async startUntil(name: string) {
      rmSync(join(input, name));
      execFileSync('mkfifo', [join(input, name)]);
      const running = startJob('--workers', '1');
      return { running, pipe: await open(join(input, name), 'w') };
    },
    saved: () =>
      Object.fromEntries(
        readdirSync(output)
          .filter((file) => file.endsWith('.gz'))
          .map((file) => [file.slice(0, -3), gunzipSync(readFileSync(join(output, file))).toString()]),
      ),
    listFailures: () => runExample('examples/recipes/list-failures.ts', output),
    failures: () => readFileSync(join(output, 'failed.log'), 'utf8').trimEnd().split('\n'),
  };
}

test('on SIGINT the job saves its running file, and the next run processes only the rest', async () => {
  const job = newJob();
  const { running, pipe } = await job.startUntil('c.json');
  running.signal('SIGINT');
  await running.until('stderr', /draining/);
  await pipe.writeFile('"c.json"');
  await pipe.close();
  expect(await running.ended).toMatchObject({
    code: 130,
    stdout: 'Interrupted. Run the same command again to resume.\nFiles saved in this run: 3\n',
  });
  expect(Object.keys(job.saved())).toEqual(NAMES.slice(0, 3));

  // The output would show it if a finished file were read again.
  for (const name of NAMES.slice(0, 3)) job.write(name, '"changed"');
  expect(await job.start('--workers', '3').ended).toMatchObject({
    code: 0,
    stdout: 'Files saved in this run: 3\n',
    stderr: expect.stringContaining('3 from earlier runs'),
  });
  expect(job.saved()).toEqual(EVERYTHING);
});

test('after SIGKILL the next run completes the output', async () => {
  const job = newJob();
  const { running, pipe } = await job.startUntil('c.json');
  running.signal('SIGKILL');
  await running.ended;
  await pipe.close();

  job.write('c.json');
  expect(await job.start().ended).toMatchObject({ code: 0 });
  expect(job.saved()).toEqual(EVERYTHING);
});

test('a killed job resumes however the path of its input is spelled, but refuses another folder', async () => {
  const job = newJob();
  const { running, pipe } = await job.startUntil('c.json');
  await running.kill('SIGKILL');
  await pipe.close();
  job.write('c.json');

  const [input, output] = job.folders;
  const program = join(ROOT, 'examples/recipes/batch-job.ts');
  const runOn = (folder: string) => start('node', [program, folder, output], dirname(input)).ended;
  symlinkSync(input, `${input}-link`, 'junction');
  for (const spelling of ['input', './input/', 'input-link']) expect(await runOn(spelling)).toMatchObject({ code: 0 });
  expect(job.saved()).toEqual(EVERYTHING);

  expect(await runOn(newJob().folders[0])).toMatchObject({ code: 1, stderr: expect.stringContaining('has changed') });
});

test('an invalid file is logged once, makes each run exit with 1, and runs again only with --retry-failed', async () => {
  const job = newJob();
  job.write('b.json', '{');
  expect(await job.start().ended).toMatchObject({ code: 1, stdout: 'Files saved in this run: 5\n' });

  job.write('b.json');
  expect(await job.start().ended).toMatchObject({
    code: 1,
    stdout: 'Files saved in this run: 0\n',
    stderr: expect.stringContaining('Failed files: 1'),
  });
  expect(await job.start('--retry-failed').ended).toMatchObject({ code: 0, stdout: 'Files saved in this run: 1\n' });
  expect(job.failures()).toEqual([expect.stringMatching(/b\.json: task \d+ failed: SyntaxError/)]);
  expect(job.saved()).toEqual(EVERYTHING);
});

test('a file is saved byte for byte, or fails because it is not UTF-8', async () => {
  const job = newJob();
  const fromWindows = '\uFEFF[\r\n9007199254740993\r\n]\r\n\r\n';
  job.write('a.json', fromWindows);
  job.write('b.json', Buffer.from('"bär"', 'latin1'));
  job.write('c.json', Buffer.from('\uFEFF1', 'utf16le'));
  expect(await job.start().ended).toMatchObject({ code: 1, stdout: 'Files saved in this run: 4\n' });
  expect(job.saved()['a.json']).toBe(fromWindows);
  expect(job.failures().sort()).toEqual([
    expect.stringMatching(/b\.json: .*not valid for encoding utf-8/),
    expect.stringMatching(/c\.json: .*not valid for encoding utf-8/),
  ]);
});

test('list-failures.ts lists a file that failed in an earlier run, until it has succeeded', async () => {
  const job = newJob();
  job.write('b.json', '{');
  await job.start().ended;
  await job.start().ended;
  expect(await job.listFailures()).toMatchObject({ code: 0, stdout: expect.stringMatching(/^b\.json: .*JSON.*\n$/) });

  job.write('b.json');
  await job.start('--retry-failed').ended;
  expect(await job.listFailures()).toMatchObject({ code: 0, stdout: '' });
});

test('the job resumes after its worker file has moved', async () => {
  const job = newJob();
  await job.start().ended;
  const home = newProject(join(ROOT, 'examples/recipes'));
  symlinkSync(join(ROOT, 'node_modules/rxjs'), join(home, 'node_modules/rxjs'), 'junction');
  expect(await start('node', ['batch-job.ts', ...job.folders], home).ended).toMatchObject({
    code: 0,
    stdout: 'Files saved in this run: 0\n',
  });
});
