// The warnings about RxJS depend on how an application was built, so each test bundles one and runs it.

import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type BuildOptions, build } from 'esbuild';
import { describe, expect, it } from 'vitest';
import { folder } from '../support/journaled.js';
import { runProgram } from '../support/launch.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));

/** Runs a pipeline twice with the operators of `operators`, and returns the warnings about RxJS. */
async function warningsOf(options: BuildOptions, operators = 'rxjs'): Promise<string[]> {
  const contents = `
    import { mapAsync, pullFrom } from 'rearguard';
    import { concatMap, count } from ${JSON.stringify(operators)};
    const total$ = pullFrom(Array(100).fill(0)).pipe(concatMap(async (n) => n), mapAsync(async (n) => n), count());
    total$.forEach(console.log).then(() => total$.forEach(console.log));`;
  const outfile = join(folder(), 'application.cjs');
  const stdin = { contents, resolveDir: root };
  await build({ stdin, outfile, bundle: true, platform: 'node', logLevel: 'error', tsconfigRaw: {}, ...options });
  const { stdout, stderr } = await runProgram(process.execPath, [outfile], { env: { NO_COLOR: '1' } });
  expect(stdout).toBe('100\n100\n');
  return stderr.split('\n').filter((line) => /REARGUARD_\w+_RXJS/.test(line));
}

describe('the check of RxJS', () => {
  it.each<[string, BuildOptions]>([
    ['an ordinary bundle', {}],
    ['a minified bundle', { minify: true }],
    [
      'mangled properties',
      { minify: true, mangleProps: /^(_finalizers|_trySubscribe|destination|onFinalize|initialTeardown)$/ },
    ],
  ])('is silent with %s', async (_, options) => {
    expect(await warningsOf(options)).toEqual([]);
  });

  it('warns once of a second copy of RxJS', async () => {
    const copy = join(root, 'node_modules/rxjs/dist/bundles/rxjs.umd.js');
    expect(await warningsOf({}, copy)).toEqual([expect.stringMatching(/DUPLICATE_RXJS.*npm dedupe/)]);
  });

  it('warns once if the text of functions cannot be read, as with bytecode', async () => {
    const banner = { js: "Function.prototype.toString = () => 'function () { [native code] }';" };
    expect(await warningsOf({ banner })).toEqual([expect.stringMatching(/UNKNOWN_RXJS.*bytecode/)]);
  });
});
