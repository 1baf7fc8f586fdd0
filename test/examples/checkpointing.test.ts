import { existsSync, mkdirSync, readFileSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { ROOT, start, temporaryFolder } from '../support/programs.js';

/** The job kills itself, because it could finish before a signal from the test arrives. */
const KILL_AFTER_20_BATCHES = `data:text/javascript,
  let batches = 0;
  console.log = () => {
    if (++batches === 20) process.kill(process.pid, 'SIGKILL');
  };`;

test('the compressed file of a killed and resumed job has every row', async () => {
  const folder = temporaryFolder();
  const program = join(ROOT, 'examples/getting-started/resume.ts');
  function savedRows(): number {
    const text = gunzipSync(readFileSync(join(folder, 'primes.ndjson.gz'))).toString();
    return new Set(text.trimEnd().split('\n')).size;
  }

  await start('node', ['--import', KILL_AFTER_20_BATCHES, program], folder).ended;
  expect(savedRows()).toBe(2_000);

  expect(await start('node', [program], folder).ended).toMatchObject({ code: 0, stderr: '' });
  expect(savedRows()).toBe(3_000);
});

test('a job with two destinations has every row in both, after one has failed', async () => {
  const folder = temporaryFolder();
  const program = join(ROOT, 'examples/journal/two-destinations.ts');
  const rowsIn = (file: string) => new Set(readFileSync(join(folder, file), 'utf8').trimEnd().split('\n'));

  // The folder of the second destination is missing.
  expect(await start('node', [program], folder).ended).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('ENOENT'),
  });

  mkdirSync(join(folder, 'backup'));
  expect(await start('node', [program], folder).ended).toMatchObject({ code: 0, stderr: '' });
  expect(rowsIn('counts.txt')).toEqual(new Set(['1', '2', '3']));
  expect(rowsIn('backup/counts.txt')).toEqual(new Set(['1', '2', '3']));
});

test('the job that replays writes the whole report after a kill, and again when it has nothing left to do', async () => {
  const folder = temporaryFolder();
  const program = join(ROOT, 'examples/getting-started/replay.ts');
  const report = join(folder, 'report.json');

  await start('node', ['--import', KILL_AFTER_20_BATCHES, program], folder).ended;
  expect(existsSync(report)).toBe(false);

  for (const run of ['resumed', 'finished']) {
    expect(await start('node', [program], folder).ended, run).toMatchObject({ code: 0, stderr: '' });
    const counts = JSON.parse(readFileSync(report, 'utf8'));
    expect([counts.length, counts[9]], run).toEqual([30, { limit: 1_000_000, count: 78_498 }]);
  }
});

test('the job in the guide saves every result after a kill, and then has nothing left to do', async () => {
  const folder = temporaryFolder();
  const program = join(ROOT, 'examples/getting-started/checkpoint.ts');
  const savedRows = () => new Set(readFileSync(join(folder, 'primes.csv'), 'utf8').trimEnd().split('\n')).size;

  await start('node', ['--import', KILL_AFTER_20_BATCHES, program], folder).ended;
  expect(savedRows()).toBe(20);

  expect(await start('node', [program], folder).ended).toMatchObject({ code: 0, stderr: '' });
  expect(savedRows()).toBe(30);
  expect(await start('node', [program], folder).ended).toMatchObject({ code: 0, stdout: '', stderr: '' });
});

/** Kills the job in its 20th call of `appendFile`, after the first five characters have been written. */
const KILL_DURING_A_WRITE = `data:text/javascript,
  import fs from 'node:fs';
  import { syncBuiltinESMExports } from 'node:module';
  const { appendFile } = fs.promises;
  let calls = 0;
  fs.promises.appendFile = async (file, text) => {
    if (++calls !== 20) return appendFile(file, text);
    await appendFile(file, text.slice(0, 5));
    process.kill(process.pid, 'SIGKILL');
  };
  syncBuiltinESMExports();`;

test('a file to which a job appends has every result, after a kill in the middle of a write', async () => {
  const folder = temporaryFolder();
  const program = join(ROOT, 'examples/getting-started/append.ts');
  const lines = () => readFileSync(join(folder, 'counts.ndjson'), 'utf8').split('\n');
  const CUT_LINE = '{"lim';

  await start('node', ['--import', KILL_DURING_A_WRITE, program], folder).ended;
  expect(lines().at(-1)).toBe(CUT_LINE);

  expect(await start('node', [program], folder).ended).toMatchObject({ code: 0, stderr: '' });
  const whole = lines().filter((line) => line !== '' && line !== CUT_LINE);
  expect(new Set(whole.map((line) => JSON.parse(line).limit)).size).toBe(3_000);
});

test('the example of UnsafePipeError is refused in every run, because its result stays unsaved', async () => {
  const folder = temporaryFolder();
  const program = join(ROOT, 'examples/journal/unsafe-pipe-error.ts');
  const refused = { code: 0, stdout: 'UnsafePipeError\n', stderr: expect.stringContaining('REARGUARD_UNSAFE_PIPE') };

  expect(await start('node', [program], folder).ended).toMatchObject(refused);
  expect(await start('node', [program], folder).ended).toMatchObject(refused);
});

const sortedLines = (file: string): string[] => readFileSync(file, 'utf8').trimEnd().split('\n').sort();

/** Runs an example whose writes fail, because a folder is in the place of its output. Then removes that folder. */
async function failToWrite(program: string, folder: string, output: string): Promise<void> {
  mkdirSync(output);
  const failed = { code: 1, stderr: expect.stringContaining('EISDIR') };
  expect(await start('node', [program], folder).ended).toMatchObject(failed);
  rmdirSync(output);
}

test.each([
  ['second-pool', 'counts.txt', ['1', '2', '3']],
  ['generator', 'rows.txt', ['word 1 of 1', 'word 1 of 2', 'word 1 of 3', 'word 2 of 2', 'word 2 of 3', 'word 3 of 3']],
])('%s.ts saves every row after a failed write, and then has nothing left to do', async (name, file, rows) => {
  const folder = temporaryFolder();
  const program = join(ROOT, `examples/journal/${name}.ts`);
  const output = join(folder, file);
  await failToWrite(program, folder, output);

  for (const run of ['resumed', 'finished']) {
    expect(await start('node', [program], folder).ended, run).toMatchObject({ code: 0, stderr: '' });
    expect(sortedLines(output), run).toEqual(rows);
  }
});

test('remove.ts keeps its journal until it has finished, and then starts afresh', async () => {
  const folder = temporaryFolder();
  const program = join(ROOT, 'examples/journal/remove.ts');
  const [output, journal] = [join(folder, 'counts.txt'), join(folder, 'counts.journal')];
  await failToWrite(program, folder, output);
  expect(existsSync(journal)).toBe(true);

  expect(await start('node', [program], folder).ended).toMatchObject({ code: 0, stderr: '' });
  expect([sortedLines(output), existsSync(journal)]).toEqual([['1', '2', '3'], false]);

  expect(await start('node', [program], folder).ended).toMatchObject({ code: 0, stderr: '' });
  expect(sortedLines(output)).toEqual(['1', '1', '2', '2', '3', '3']);
});
