// A smoke test of the packed package, on this system or in Node for Windows under Wine. Ctrl-C is not tested.
import { cpSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join, posix, win32 } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { start } from '../../support/programs.js';
import { installPackage, uninstallPackage } from '../package/install-package.js';
import { Wine } from './wine.js';

const PLATFORM = process.env.TEST_IN_WINE ? 'win32' : process.platform;
const { sep } = PLATFORM === 'win32' ? win32 : posix;

let home: string;
let wine: Wine | undefined;
beforeAll(async () => {
  home = await installPackage('smoke');
  if (process.env.TEST_IN_WINE) wine = new Wine(join(home, 'wine'));
  await wine?.install();
});
afterAll(async () => {
  await wine?.stop();
  if (home) uninstallPackage(home);
});

let folder: string;
beforeEach(() => {
  // These characters differ between a path and its URL.
  folder = mkdtempSync(join(home, 'my café #'));
  cpSync(join(import.meta.dirname, 'app'), folder, { recursive: true });
});

const nodeWithInput = (args: string[], input: string) =>
  wine?.node(args, folder, input) ?? start('node', args, folder, {}, { stdin: 'pipe', input }).ended;
const node = (...args: string[]) => nodeWithInput(args, '');
const write = (name: string, text: string): void => writeFileSync(join(folder, name), text);
const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
const squares = (count: number): number[] => Array.from({ length: count }, (_, n) => n * n);
const lines = (values: readonly unknown[]): string => values.map((value) => `${JSON.stringify(value)}\n`).join('');
/** Standard error may have warnings, for example about a slow start. */
const printed = (stdout: string) => ({ code: 0, stdout, stderr: expect.any(String) });

it(`runs on ${PLATFORM}`, async () => {
  expect(await node('--print', 'process.platform')).toEqual(printed(`${PLATFORM}\n`));
});

describe.each([
  ['thread', ['exit']],
  ['process', ['exit', 'kill']],
])('a worker %s', (isolation, faults) => {
  it('solves tasks, and the program ends by itself', async () => {
    expect(await node('pool.mjs', isolation)).toEqual(printed(lines([squares(200)])));
  });

  it('and its scheduler may be given as absolute paths', async () => {
    expect(await node('paths.cjs', isolation)).toEqual(printed(lines([squares(200)])));
  });

  it.each(faults)('is replaced after a crash (%s), and its task runs again', async (fault) => {
    expect(await node('pool.mjs', isolation, fault)).toEqual(printed(lines([squares(200)])));
  });

  it('is replaced if its task never returns', async () => {
    expect(await node('timeout.mjs', isolation)).toEqual(printed('TaskTimeoutError\n9\n'));
  });
});

describe('a scheduler process', () => {
  it('supplies all its tasks', async () => {
    expect(await node('scheduler.mjs')).toEqual(printed(lines([squares(200)])));
  });

  it('errors the run if it is killed', async () => {
    expect(await node('scheduler.mjs', 'kill')).toEqual(printed('SourceError\n'));
  });
});

it('a killed job resumes from its journal', async () => {
  // Windows has no signals, and gives a killed process an exit code.
  const code = PLATFORM === 'win32' ? 1 : null;
  expect(await node('journal.mjs', '25')).toMatchObject({ code, stdout: lines(squares(6)) });
  write('ran', '');
  // Results whose delivery was not yet recorded are delivered again, but their tasks do not run again.
  const rest = expect.stringContaining(lines(squares(10).slice(6)));
  expect(await node('journal.mjs')).toMatchObject({ code: 0, stdout: rest });
  expect(read('ran')).not.toMatch(/[0-5]/);
  expect(await node('journal.mjs')).toEqual(printed(''));
});

describe('the command', () => {
  const COMMAND = '../node_modules/rearguard/dist/node/cli/rearguard.js'.replaceAll('/', sep);
  const RUN = [COMMAND, 'run', `.${sep}square.worker.mjs`, '--size', '1', '--ordered'];
  const TASKS = lines([{ n: 0 }, { n: 1 }, { n: 2 }]).replaceAll('\n', '\r\n');

  it('reads standard input', async () => {
    expect(await nodeWithInput(RUN, TASKS)).toEqual(printed(lines(squares(3))));
  });

  it('reads a file, with worker threads', async () => {
    write('tasks', TASKS);
    expect(await node(...RUN, 'tasks', '--isolation', 'thread')).toEqual(printed(lines(squares(3))));
  });

  it('reports a failure with its location, and replaces earlier dead letters', async () => {
    const task = { n: 7, fault: 'throw' };
    write('tasks', lines([task]));
    write('dead', 'from an earlier run\n');
    expect(await node(...RUN, 'tasks', '--dead', 'dead')).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('RangeError: 7 is out of range (square.worker.mjs:7:'),
    });
    expect(JSON.parse(read('dead'))).toMatchObject({ task });
  });

  it('resumes a job, and repairs its output from the journal', async () => {
    const job = [...RUN, 'tasks', '--journal', 'journal', '--resume', '--output', 'results'];
    write('tasks', TASKS);
    expect(await node(...job)).toMatchObject({ code: 0 });
    write('tasks', TASKS + lines([{ n: 3 }]));
    write('results', '0\ndamaged\n');
    expect(await node(...job)).toMatchObject({ code: 0 });
    expect(read('results')).toBe(lines(squares(4)));
    expect(await node(COMMAND, 'journal', 'journal', '--results')).toEqual(printed(lines(squares(4))));
  });
});
