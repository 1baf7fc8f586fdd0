// Runs third-party programs with Rearguard in place of their own pool, without changing their worker files.
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { newProject, ROOT, start } from '../../support/programs.js';

const APP = join(ROOT, 'test/compat/clients/app');
const PACKAGES = join(ROOT, 'test/compat/clients/node_modules');

/** These files are not checked in, because one of them is deliberately invalid. */
const TYPESCRIPT = {
  'colour.ts': 'export enum Colour { Red, Green }',
  'point.ts': 'export class Point { constructor(readonly x: number) {} }',
  'wrong.ts': 'export const = 1;',
};

interface Client {
  readonly name: string;
  /** The pool that the program normally uses, which is also the name of the shim. */
  readonly pool: string;
  readonly args: readonly string[];
  /** The output that shows that the program has done its work. */
  readonly expected: object;
  readonly tasks: number;
}

const CLIENTS: Client[] = [
  {
    name: 'terser-webpack-plugin',
    pool: 'webpack',
    args: ['webpack.cjs'],
    expected: {
      code: 0,
      files: { 'greet.js': expect.stringMatching(/^[^\n]*Grüß dich/), 'sum.js.LICENSE.txt': '/*! @license MIT */\n' },
    },
    tasks: 2,
  },
  {
    name: '@swc/cli',
    pool: 'piscina',
    args: [join(PACKAGES, '@swc/cli/bin/swc.js'), ...'src -d out --strip-leading-paths -s --workers 2'.split(' ')],
    expected: {
      code: 1,
      stderr: expect.stringContaining('export const = 1'),
      files: { 'colour.js': expect.stringContaining('"Green"'), 'point.js.map': expect.stringContaining('point.ts') },
    },
    tasks: 2,
  },
  {
    name: 'mocha --parallel',
    pool: 'workerpool',
    args: [
      join(PACKAGES, 'mocha/bin/mocha.js'),
      ...'--parallel --jobs 2 --timeout 0 -R json -O output=out/tests.json specs/*.cjs'.split(' '),
    ],
    expected: {
      code: 1,
      files: { 'tests.json': { stats: { passes: 3, pending: 1, failures: 1 } } },
    },
    tasks: 2,
  },
];

/** Removes output that varies between runs: durations, and the order in which mocha's files finish. */
function stable(key: string, value: unknown): unknown {
  if (['start', 'end', 'duration', 'speed'].includes(key)) return undefined;
  return Array.isArray(value) ? value.sort((a, b) => a.fullTitle.localeCompare(b.fullTitle)) : value;
}

/** The pool's warning of a lost worker, with the hint that Node adds to the first warning. */
const LOSS_WARNING =
  /^\(node:\d+\) \[REARGUARD_WORKER_CRASHED\] RearguardWarning: A worker has crashed.*\n\(Use `node --trace-warnings.*\n/m;

/** A stack has this frame or not, depending on how Node came to run the microtask. */
const TICK_FRAME = /^ +at process\.processTicksAndRejections .*\n/gm;

/** Runs a client in a new folder. Returns its output, the files that it wrote, and the pool's activity. */
async function run(
  args: readonly string[],
  env = {},
): Promise<{ output: object; events: string[]; hasWarned: boolean }> {
  const home = newProject(APP);
  mkdirSync(join(home, 'src'));
  for (const [name, text] of Object.entries(TYPESCRIPT)) writeFileSync(join(home, 'src', name), text);
  const { code, stdout, stderr } = await start('node', args, home, { NODE_PATH: PACKAGES, ...env }).ended;
  const plain = (text: string): string => text.replaceAll(home, '.').replace(/ \([\d.]+ms\)/g, '');
  const read = (file: string): string => plain(readFileSync(join(home, file), 'utf8'));
  const files = (existsSync(join(home, 'out')) ? readdirSync(join(home, 'out')) : []).map((name) => {
    const text = read(`out/${name}`);
    return [name, name === 'tests.json' ? JSON.parse(text, stable) : text];
  });
  return {
    output: {
      code,
      stdout: plain(stdout),
      stderr: plain(stderr.replace(LOSS_WARNING, '').replace(TICK_FRAME, '')),
      files: Object.fromEntries(files),
    },
    hasWarned: LOSS_WARNING.test(stderr),
    events: existsSync(join(home, 'events')) ? read('events').trim().split('\n') : [],
  };
}

describe.each(CLIENTS)('$name', ({ pool, args, expected, tasks }) => {
  const shim = `./shims/${pool}.cjs`;

  it('produces the same output as with its original pool, even when a worker is killed', async () => {
    const alone = await run(args);
    expect(alone.output).toMatchObject(expected);
    for (const lost of [0, 1]) {
      const { output, events, hasWarned } = await run(['-r', './watch.cjs', '-r', shim, ...args], {
        KILL: lost ? 'yes' : '',
      });
      expect(output).toEqual(alone.output);
      expect(hasWarned).toBe(lost > 0);
      const count = (name: string): number => events.filter((event) => event === name).length;
      expect({ done: count('task:end'), lost: count('worker:lost') }).toEqual({ done: tasks, lost });
    }
  });
});
