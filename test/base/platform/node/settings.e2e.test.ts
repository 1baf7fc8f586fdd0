// Workers keep the settings that Node gets from elsewhere than its command line.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { PoolOptions } from 'rearguard';
import { describe, expect, it } from 'vitest';
import { fixture } from '../../../support/pools.js';
import { start, temporaryFolder } from '../../../support/programs.js';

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
