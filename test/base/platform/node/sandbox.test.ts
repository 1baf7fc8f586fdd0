import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { runProgram } from '../../../support/launch.mjs';
import { fixture } from '../../../support/pools.js';

it.each(['thread', 'process'])(
  'a pool with a worker %s needs none of the globals that Jest hides',
  async (isolation) => {
    const { stdout } = await runProgram(process.execPath, [
      fileURLToPath(fixture('environment/sandbox.cjs')),
      isolation,
    ]);
    expect(stdout.trim()).toBe('10000\nAbortError');
  },
);
