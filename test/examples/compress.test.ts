// The program that `npm start` runs.
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT, runExample, start, temporaryFolder } from '../support/programs.js';

const MAIN = 'examples/compress/main.ts';

/** The arguments with which the start script runs Node. */
const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
const START_ARGUMENTS: string[] = scripts.start.split(' ').slice(1);

function folderWith(count: number, bytes: number): string {
  const folder = temporaryFolder();
  mkdirSync(join(folder, 'nested'));
  for (let i = 0; i < count; i++) writeFileSync(join(folder, i % 2 ? 'nested' : '', `${i}.txt`), 'a'.repeat(bytes));
  return folder;
}

test('runs the task of a killed worker again, and reports the quorum, the counts, memory and the speed-up', async () => {
  const folder = folderWith(10, 1_000);
  symlinkSync(folder, join(folder, 'loop'), 'junction');
  const { code, stdout, stderr } = await start('node', [...START_ARGUMENTS, folder], ROOT).ended;

  expect(stdout).toMatch(/^Recovered +\S*\d\.txt lost its worker, and ran again on worker \d+$/m);
  expect(stdout + stderr).not.toMatch(/warning/i);
  expect(stdout).toMatch(/^Quorum +all stopped: the scheduler and \d+ workers?$/m);
  expect(stdout).toMatch(/^Files +10 accepted = 10 done \+ 0 failed \+ 0 cancelled$/m);
  expect(stdout).toMatch(/^Crashes +workers lost: 1, tasks run again: [1-9]/m);
  expect(stdout).toMatch(/^Size +0\.01 MB, compressed to 0\.00 MB$/m);
  expect(stdout).toMatch(/^Memory +\d+ MiB/m);
  expect(stdout).toMatch(/^Pool +[\d.]+ s for all files/m);
  expect(stdout).toMatch(/^Speed-up +[\d.]+×/m);
  expect(code).toBe(0);
});

test('warns of the crash if it runs without the flag of the start script', async () => {
  const { code, stderr } = await runExample(MAIN, folderWith(2, 1_000));

  expect(stderr).toMatch(/REARGUARD_WORKER_CRASHED.*worker \d+ .*code 1/);
  expect(code).toBe(0);
});

test('continues after a file fails, and repeats only a part of a large folder on one thread', async () => {
  const folder = folderWith(7, 1_000_000);
  writeFileSync(join(folder, 'large.bin'), Buffer.alloc(2_000_001));
  const { code, stdout } = await runExample(MAIN, folder);

  expect(stdout).toMatch(/^Failed +large\.bin: .*larger than 2 MB/m);
  expect(stdout).toContain('8 accepted = 7 done + 1 failed + 0 cancelled');
  expect(stdout).toContain('for the first 5 files');
  expect(code).toBe(1);
});

test('claims no speed-up for an empty folder, which is relative to where npm was called', async () => {
  const settings = { INIT_CWD: folderWith(0, 0) };
  const { code, stdout, stderr } = await start('node', [MAIN, 'nested'], ROOT, settings).ended;

  expect(stdout).toContain('0 accepted = 0 done + 0 failed + 0 cancelled');
  expect(stdout).not.toContain('Speed-up');
  expect({ code, stderr: stderr.replace(/^0 files.*\n/gm, '') }).toEqual({ code: 0, stderr: '' });
});

test('rejects a missing folder in one line', async () => {
  const folder = join(temporaryFolder(), 'missing');
  const stderr = `${folder} is not a folder. Pass the folder to compress as the argument.\n`;
  expect(await runExample(MAIN, folder)).toEqual({ code: 2, stdout: '', stderr });
});
