// Workers keep the settings that Node gets from elsewhere than its command line.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { PoolOptions } from 'rearguard';
import { describe, expect, it } from 'vitest';
import { fixture } from '../../../support/pools.js';
import { ROOT, start, temporaryFolder } from '../../../support/programs.js';

interface Launch {
  /** The content of `node.config.json`. */
  readonly config?: object | string;
  readonly flags?: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
}

/** Returns the settings of the main thread, and then those of each pool. An `execArgv` is added to that of the process. */
async function settingsOf({ config = {}, flags = [], env }: Launch, pools: readonly PoolOptions[]): Promise<unknown[]> {
  const home = temporaryFolder();
  const text = typeof config === 'string' ? config : JSON.stringify(config);
  mkdirSync(join(home, 'sub'));
  for (const name of ['node.config.json', 'sub/other.json']) writeFileSync(join(home, name), text);
  for (const name of ['a', 'b', 'c d']) {
    writeFileSync(join(home, `${name}.cjs`), `(globalThis.loaded ??= []).push('${name}');`);
  }
  writeFileSync(join(home, 'options.env'), 'NODE_OPTIONS=--trace-deprecation');
  writeFileSync(join(home, 'colour.env'), 'COLOUR=green');
  const args = [...flags, fileURLToPath(fixture('environment/settings.mjs')), JSON.stringify(pools)];
  const { code, stdout, stderr } = await start('node', args, home, env).ended;
  expect(code, stderr).toBe(0);
  return JSON.parse(stdout);
}

/** Node 26.10 does not have the name `--config-file` yet. */
const CONFIG = '--experimental-config-file';

describe('the settings of --config-file', () => {
  const loadsA = { nodeOptions: { require: './a.cjs' } };
  const permission = { 'allow-fs-read': '*', 'allow-worker': true };
  const nodeVersion = Number.parseInt(process.versions.node, 10);

  it.each<[string, Launch, object]>([
    ['the default file', { config: { nodeOptions: { 'trace-deprecation': true } } }, { tracesDeprecations: true }],
    ['its other flag', { config: loadsA, flags: ['--experimental-default-config-file'] }, { loaded: 'a' }],
    [
      'the last of two files, in another folder',
      { config: loadsA, flags: [`${CONFIG}=missing.json`, `${CONFIG}=sub/other.json`] },
      { loaded: 'a' },
    ],
    ['a byte order mark', { config: `\uFEFF${JSON.stringify(loadsA)}` }, { loaded: 'a' }],
    [
      'a list, and a quoted path',
      { config: { nodeOptions: { require: ['./a.cjs', '"./c d.cjs"'] } } },
      { loaded: 'a,c d' },
    ],
    ['false', { config: { nodeOptions: { 'experimental-global-navigator': false } } }, { hasNavigator: false }],
    [
      'settings that a thread refuses',
      { config: { nodeOptions: { title: 'app', 'zero-fill-buffers': false, require: './a.cjs' } } },
      { loaded: 'a' },
    ],
    [
      'a command line that overrides them',
      {
        config: { nodeOptions: { 'trace-deprecation': true, require: './a.cjs' } },
        flags: ['--no-trace-deprecation', '-r', './b.cjs', CONFIG],
      },
      { tracesDeprecations: false, loaded: 'a,b' },
    ],
    [
      'configs for several versions',
      {
        config: {
          configs: [
            { nodeVersion: 2, config: {} },
            { nodeVersion, config: loadsA },
            { nodeVersion, config: {} },
          ],
        },
      },
      { loaded: 'a' },
    ],
    [
      'the namespace test',
      { config: { test: { test: false, 'experimental-test-module-mocks': true } } },
      { mocksModules: true },
    ],
    ['the namespace permission', { config: { permission } }, { mayWrite: false }],
    [
      'a relative permission',
      { config: { permission: { ...permission, 'allow-fs-write': ['./out'] } }, env: { MOVE_TO: 'sub' } },
      { mayWrite: true },
    ],
    ['permissions that are off', { config: { permission: { permission: false } } }, { mayWrite: 'anything' }],
    [
      'permissions in nodeOptions',
      { config: { nodeOptions: { ...permission, permission: true } } },
      { mayWrite: false },
    ],
    [
      'permissions in nodeOptions that forbid reading an env file with NODE_OPTIONS',
      {
        config: {
          nodeOptions: {
            ...permission,
            permission: true,
            'allow-fs-read': [`"${join(ROOT, '*')}"`, 'node.config.json'],
          },
        },
        flags: [CONFIG, '--env-file=options.env'],
      },
      { mayWrite: false },
    ],
    ['a relative path, after chdir', { config: loadsA, env: { MOVE_TO: 'sub' } }, { loaded: 'a' }],
    [
      'NODE_OPTIONS, which replaces only nodeOptions',
      { config: { ...loadsA, permission }, env: { NODE_OPTIONS: '' } },
      { loaded: '', mayWrite: false },
    ],
    [
      'NODE_OPTIONS beside env files',
      {
        config: loadsA,
        flags: [CONFIG, '--env-file=colour.env', '--env-file-if-exists=missing.env'],
        env: { NODE_OPTIONS: '--no-warnings' },
      },
      { loaded: '' },
    ],
    [
      'NODE_OPTIONS from an env file',
      { config: loadsA, flags: [CONFIG, '--env-file', 'options.env'] },
      { loaded: 'a' },
    ],
    [
      'NODE_OPTIONS that the program sets',
      { config: loadsA, env: { LATER_OPTIONS: '--no-warnings' } },
      { loaded: 'a' },
    ],
  ])('are the same in the main thread and in threads, with %s', async (_, launch, expected) => {
    const pools = [{}, { env: {} }];
    const seen = await settingsOf({ flags: [CONFIG], ...launch }, pools);
    expect(seen).toMatchObject([expected, expected, expected]);
  });

  it('reach a thread whose execArgv repeats the flag, and a process', async () => {
    const pools: PoolOptions[] = [{ execArgv: ['-r', './b.cjs'] }, { isolation: 'process' }];
    const seen = await settingsOf({ config: loadsA, flags: [CONFIG] }, pools);
    expect(seen).toMatchObject([{ loaded: 'a' }, { loaded: 'a,b' }, { loaded: 'a' }]);
  });

  it('are inherited if the file may not be read, and a thread that cannot inherit them does not start', async () => {
    const config = { permission: { ...permission, 'allow-fs-read': join(ROOT, '*') } };
    const seen = await settingsOf({ config, flags: [CONFIG, '--env-file=colour.env'] }, [{}, { env: {} }]);
    expect(seen).toMatchObject([{ mayWrite: false }, { mayWrite: false }, 'SpawnError ERR_ACCESS_DENIED']);
  });
});

describe.each(['thread', 'process'] as const)('the permissions in NODE_OPTIONS, in a %s', (isolation) => {
  const NEEDED =
    '--permission --allow-fs-read=* --allow-worker --allow-child-process --allow-net --allow-fs-write=/dev/shm/*';

  it('hold with the option env, unlike its other flags', async () => {
    const env = { NODE_OPTIONS: `${NEEDED} --allow-wasi --no-allow-wasi --trace-deprecation` };
    const [, ...seen] = await settingsOf({ env }, [
      { isolation, env: {} },
      { isolation, env: { NODE_OPTIONS: '-r ./a.cjs' } },
    ]);
    const kept = { mayWrite: false, mayUseWasi: false, tracesDeprecations: false };
    expect(seen).toMatchObject([kept, { ...kept, loaded: 'a' }]);
  });

  it('keep their relative paths after chdir', async () => {
    const env = { NODE_OPTIONS: `${NEEDED} --allow-fs-write ./out`, MOVE_TO: 'sub' };
    expect(await settingsOf({ env }, [{ isolation, env: {} }])).toMatchObject([{ mayWrite: true }, { mayWrite: true }]);
  });

  it('give way to the permission flags of env', async () => {
    const pool = { isolation, env: { NODE_OPTIONS: `${NEEDED} --allow-fs-write=./out` } };
    expect(await settingsOf({ env: { NODE_OPTIONS: `${NEEDED} --allow-wasi` } }, [pool])).toMatchObject([
      { mayWrite: false, mayUseWasi: true },
      { mayWrite: true, mayUseWasi: false },
    ]);
  });
});
