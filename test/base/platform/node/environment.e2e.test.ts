import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { runProgram } from '../../../support/launch.mjs';
import { expectNothingLeftBehind } from '../../../support/leaks.js';
import { fixture } from '../../../support/pools.js';
import { itOnPosix } from '../../../support/posix.js';
import { ROOT, start, temporaryFolder } from '../../../support/programs.js';

// All workers of a pool start alike, whatever the process does in between.
describe('the environment of a worker', () => {
  const path = (name: string): string => fileURLToPath(fixture(`environment/${name}`));
  const loads = (name: string): string => `(globalThis.loaded ??= []).push('${name}');`;

  function project(): { home: string; away: string } {
    const top = temporaryFolder();
    for (const [name, text] of Object.entries({
      'the app/.env': 'COLOUR=green',
      'the app/a.mjs': loads('a'),
      'the app/b.cjs': loads('b'),
      'the app/c d.cjs': loads('c'),
      'the app/node_modules/tool/package.json': '{ "exports": { "import": "./tool.mjs" } }',
      'the app/node_modules/tool/tool.mjs': loads('tool'),
      'away/given.mjs': loads('given'),
    })) {
      mkdirSync(dirname(join(top, name)), { recursive: true });
      writeFileSync(join(top, name), text);
    }
    return { home: join(top, 'the app'), away: join(top, 'away') };
  }

  async function run(flags: string[], home: string, moves: object, pools: object[]): Promise<unknown> {
    const args = [...flags, path('changes-directory.mjs'), JSON.stringify(moves), JSON.stringify(pools)];
    const env = { NODE_OPTIONS: '--title=app --require "./c d.cjs"', PWD: home };
    const { stdout, stderr } = await start('node', args, home, env).ended;
    expect(stderr).toBe('');
    return JSON.parse(stdout);
  }

  const twice = (seen: object): object[] => [seen, seen];

  it('with relative paths in flags, and after chdir', async () => {
    const { home, away } = project();
    const flags = ['--env-file=.env', '--max-old-space-size=500', '--import', './a.mjs', '-r', './b.cjs'];
    const given = { isolation: 'process', execArgv: ['--import=../away/given.mjs', '--import=./a.mjs'] };
    expect(await run(flags, home, { away }, [{}, { isolation: 'process' }, given])).toEqual([
      twice({ loaded: 'a,b,c', colour: 'green', cwd: away }),
      twice({ loaded: 'a,b,c', colour: 'green', cwd: home }),
      twice({ loaded: 'a,c,given', colour: 'green', cwd: home }),
    ]);
  });

  it('with a package in a flag, after a chdir before the import', async () => {
    const { home, away } = project();
    expect(await run(['--import', 'tool'], home, { away, early: true }, [{}])).toEqual([
      twice({ loaded: 'c,tool', cwd: away }),
    ]);
  });

  describe('with an execArgv that repeats the flags of the process', () => {
    const program = fixture('environment/adds-flag.mjs');
    const outputOf = async (args: string[], FLAG: string): Promise<string> =>
      (await start('node', args, temporaryFolder(), { FLAG }).ended).stdout;

    it.each([
      ['a process-wide flag', ['--max-old-space-size=500', fileURLToPath(program)]],
      ['one with a relative path', ['--report-directory', './reports', fileURLToPath(program)]],
      ['the program itself', ['--input-type=module', '-e', `await import('${program}')`]],
    ])('has the added flag, if the others are %s', async (_, args) => {
      expect(await outputOf(args, '--enable-source-maps')).toBe('thread: true\nprocess: true\n');
    });

    it('is an error if a thread asks for another value of a process-wide flag', async () => {
      const output = await outputOf(['--max-old-space-size=500', fileURLToPath(program)], '--max-old-space-size=400');
      expect(output).toMatch(/^thread: .*invalid execArgv flags.*--max-old-space-size=400.*\nprocess: true\n$/);
    });
  });

  it.each([
    ['thread', 'in the main thread', 'solved'],
    ['thread', 'always', 'SpawnError OptionError'],
    ['process', 'in the main thread', 'SpawnError OptionError'],
    ['process', 'later', 'WorkerLostError OptionError'],
  ])('one file with isolation %s that opens its pool %s: %s', async (ISOLATION, WHEN, outcome) => {
    const { stdout } = await start('node', [path('one-file.mjs')], ROOT, { ISOLATION, WHEN }).ended;
    expect(stdout).toBe(`${outcome}\n`);
  });

  it('has the time zone of its process', async () => {
    const env = { TZ: 'Asia/Tokyo', LANG: 'de_DE.UTF-8' };
    expect(await start('node', [path('time-zone.mjs')], ROOT, env).ended).toEqual({
      code: 0,
      stdout: '9\n4\n',
      stderr: '',
    });
  });

  it.each(['thread', 'process'])('with isolation %s, a pool in a thread refuses drainOnSignals', async (ISOLATION) => {
    expect(await start('node', [path('pool-in-thread.mjs')], ROOT, { ISOLATION }).ended).toEqual({
      code: 0,
      stdout: expect.stringContaining('drainOnSignals works only on the main thread'),
      stderr: '',
    });
  });

  it.each([
    ['in a thread', [], 'thread'],
    ['under --permission', ['--permission', '--allow-worker', '--allow-fs-read=*'], 'main'],
  ])('a pool %s enforces the heap limit, and goes on', async (_, flags, POOL_IN) => {
    const { code, stdout, stderr } = await start('node', [...flags, path('limited-heap.mjs')], ROOT, { POOL_IN }).ended;
    expect({ code, stdout }).toEqual({ code: 0, stdout: 'ERR_WORKER_OUT_OF_MEMORY\ngoes on\n' });
    expect(stderr).not.toContain('REARGUARD_MEMORY_LIMIT');
  });

  it('takes no flags or variables for a worker from Object.prototype', async () => {
    const { stdout, stderr } = await start('node', [path('polluted-prototype.mjs')]).ended;
    expect({ stdout, stderr }).toEqual({ stdout: '1\n'.repeat(5), stderr: '' });
  });
});

describe('the output of a worker', () => {
  expectNothingLeftBehind();

  it.each(['url', 'factory'])(
    'a worker given as a %s prints to the streams of the process, from its start to its end',
    async (kind) => {
      const file = fileURLToPath(new URL('../../../fixtures/environment/prints.mjs', import.meta.url));
      const { stdout, stderr } = await runProgram('node', [file, kind]);
      expect(stdout).toBe('loads\nsets up\nsolves task\ntears down, without a line break');
      expect(stderr).toMatch(/^loads, to stderr\n.*Warning: be careful/);
    },
  );

  it.each(['the main thread', 'another thread'])(
    'a worker process of a pool in %s prints through a replaced write method',
    async (place) => {
      const file = fileURLToPath(fixture('environment/replaced-write.mjs'));
      const { stdout, stderr } = await runProgram('node', [file, place]);
      expect(stderr).toBe('');
      expect(JSON.parse(stdout)).toEqual({
        stdout: 'loads\nsets up\nsolves task\ntears down, without a line break',
        stderr: expect.stringMatching(/^loads, to stderr\n/),
      });
    },
  );

  describe.each(['thread', 'process'])('much output of a %s', (isolation) => {
    const file = fileURLToPath(fixture('environment/redirected-write.mjs'));

    it.each(['drops its callback', 'returns false', 'is replaced late'])('reaches a write that %s', async (how) => {
      const { code, stderr } = await start('node', [file, isolation, how]).ended;
      expect({ code, stderr }).toEqual({ code: 0, stderr: '3000000\n' });
    });
  });

  describe.each(['thread', 'process'])('the inherited output of a %s', (isolation) => {
    const file = fileURLToPath(new URL('../../../fixtures/environment/output-order.mjs', import.meta.url));

    it.each(['result', 'error', 'partial'])('is written before the %s is delivered', async (ending) => {
      const printed = await runProgram('node', [file, isolation, ending]);
      for (const text of [printed.stdout, printed.stderr]) expect(text.split('\n').indexOf('delivered')).toBe(3000);
    });
  });
});

describe('without code generation', () => {
  it('runs in a process that may not generate code from strings', async () => {
    const file = fileURLToPath(fixture('environment/records.mjs'));
    const { ended } = start('node', ['--disallow-code-generation-from-strings', file]);
    expect(await ended).toEqual({ code: 0, stdout: '42\n', stderr: '' });
  });
});

describe('with frozen intrinsics', () => {
  it('threads, processes and the workers of a factory return results and errors', async () => {
    const file = fileURLToPath(fixture('environment/frozen.mjs'));
    const { ended } = start('node', ['--frozen-intrinsics', '--no-warnings', file]);
    expect(await ended).toEqual({ code: 0, stdout: '42 TypeError\n'.repeat(3), stderr: '' });
  });
});

describe('when file descriptors run short', () => {
  itOnPosix.each([
    ['thread', '0'],
    ['thread', '2'],
    ['process', '0'],
    ['process', '1'],
  ])('a pool with isolation %s and %s free ones names EMFILE, and recovers', async (...args) => {
    const file = fileURLToPath(fixture('environment/no-descriptors.mjs'));
    const { stdout } = await start('sh', ['-c', 'ulimit -n 100; exec node "$0" "$@"', file, ...args]).ended;
    expect(stdout).toMatch(/^SpawnError .*EMFILE.*\n42\n$/s);
  });
});
