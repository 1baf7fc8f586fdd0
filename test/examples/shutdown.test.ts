import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT, type Running, start, startExample, temporaryFolder } from '../support/programs.js';

/** Starts a built example in a process group of its own, as a shell does. */
const startInGroup = (file: string, cwd: string, ...args: string[]): Running =>
  start('node', [join(ROOT, file), ...args], cwd, {}, { detached: true });

/** A terminal sends SIGINT to the whole group. */
function pressCtrlC({ child, ended }: Running): Running['ended'] {
  process.kill(-(child.pid as number), 'SIGINT');
  return ended;
}

const STACK_OR_WARNING = /^ +at |REARGUARD_(?!WORKER_CRASHED)/m;

test.each([
  ['SIGTERM', 143],
  ['SIGINT', 130],
] as const)('on %s, shutdown.ts drains and exits with code %i', async (signal, code) => {
  const example = startExample('examples/shutdown/shutdown.ts');
  await example.until('stdout', /^working$/m);
  example.signal(signal);
  const ended = await example.ended;
  expect(ended).toMatchObject({ code, stderr: '' });
  const [working, message, missing] = ended.stdout.split('\n');
  expect([working, missing]).toEqual(['working', 'nothing is missing: true']);
  expect(message).toContain(`${signal} ended the pool before the scheduler of this stream had finished: of `);
});

test('at SIGTERM pipeline-shutdown.ts flushes its buffer, and saves every finished result', async () => {
  const example = startExample('examples/shutdown/pipeline-shutdown.ts');
  await example.until('stdout', /^working$/m);
  example.signal('SIGTERM');
  expect(await example.ended).toMatchObject({
    code: 143,
    stdout: 'working\nevery finished result was saved: true\n',
    stderr: expect.stringContaining('draining'),
  });
});

test('after Ctrl-C, the job in the guide has one row for every finished task', async () => {
  const folder = temporaryFolder();
  const job = startInGroup('examples/getting-started/stop.ts', folder);
  const rows = () => readFileSync(join(folder, 'primes.csv'), 'utf8').trimEnd().split('\n');
  await expect.poll(rows, { timeout: 60_000 }).toContain('1000,168');
  const { code, stdout, stderr } = await pressCtrlC(job);
  expect(stdout).toBe(`Interrupted after ${rows().length} tasks\nAll results are saved\n`);
  expect({ code, stderr }).toEqual({ code: 130, stderr: '' });
});

test('after Ctrl-C, the job in the tutorial has one row for every finished task, and its report', async () => {
  const folder = temporaryFolder();
  const job = startInGroup('examples/getting-started/job.ts', folder);
  const rows = () => readFileSync(join(folder, 'primes.csv'), 'utf8').trimEnd().split('\n').slice(1);
  await expect.poll(rows, { timeout: 60_000 }).toContain('100,25');
  const { code, stdout, stderr } = await pressCtrlC(job);
  expect(stdout).toBe(`Interrupted after ${rows().length} tasks\nWrote primes.csv\n`);
  expect(stderr).not.toMatch(STACK_OR_WARNING);
  expect(existsSync(join(folder, 'report.html'))).toBe(true);
  expect(code).toBe(130);
});

test('after Ctrl-C, the program of npm start accounts for every file that it has accepted', async () => {
  const folder = temporaryFolder();
  const text = readFileSync(join(ROOT, 'README.md'));
  for (let i = 0; i < 3_000; i++) writeFileSync(join(folder, `${i}.txt`), text);
  const job = startInGroup('examples/compress/main.ts', ROOT, folder);
  await job.until('stdout', /^Recovered/m);
  const { code, stdout, stderr } = await pressCtrlC(job);
  expect(stdout).toMatch(/^Interrupted +the remaining files were not read\nQuorum +all stopped/m);
  const counts = stdout.replaceAll(',', '').match(/(\d+) accepted = (\d+) done \+ 0 failed \+ (\d+) cancelled/) ?? [];
  expect(Number(counts[2]) + Number(counts[3])).toBe(Number(counts[1] ?? -1));
  expect(stderr).not.toMatch(STACK_OR_WARNING);
  expect(code).toBe(130);
});

test('after Ctrl-C, the recipe for tenants saves every row that it has read', async () => {
  // The demonstration signals itself, so this makes that signal a Ctrl-C.
  const asCtrlC = "data:text/javascript,const{kill}=process;process.kill=(pid)=>kill(pid,'SIGINT')";
  const recipe = join(ROOT, 'examples/recipes/tenants.ts');
  expect(await start('node', ['--import', asCtrlC, recipe]).ended).toEqual({
    code: 0,
    stdout: expect.stringMatching(/\nslow has 0 unsaved rows\nfast has 0 unsaved rows\n$/),
    stderr: '',
  });
});
