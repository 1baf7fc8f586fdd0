// The warning for a worker file's export that is passed in place of its URL.

import { describe, expect, it } from 'vitest';
import { ROOT, start } from '../support/programs.js';

/** Runs a task on each of two pools in a new process, and returns how often that has warned. */
async function warnings(worker: string, env: NodeJS.ProcessEnv = {}): Promise<number> {
  const program = `
    import { createPool } from 'rearguard';
    import { inlineWorker } from 'rearguard/testing';
    import solver from './examples/testing/words.worker.ts';
    for (const text of ['one', 'two words']) {
      await using pool = createPool(${worker});
      console.log(await pool.run(text));
    }`;
  const { stdout, stderr } = await start('node', ['--input-type=module', '--eval', program], ROOT, env).ended;
  expect(stdout.trim().split(/\s+/)).toEqual(['1', '2']);
  return stderr.split('[REARGUARD_MAIN_THREAD]').length - 1;
}

describe("a worker file's export as the worker", () => {
  it.each([{}, { NODE_ENV: 'production' }])('warns once with %o', async (env) => {
    expect(await warnings('solver', env)).toBe(1);
  });

  it.each([{ VITEST: 'true' }, { JEST_WORKER_ID: '1' }, { NODE_TEST_WORKER_ID: '1' }, { NODE_ENV: 'test' }])(
    'does not warn with %o',
    async (env) => {
      expect(await warnings('solver', env)).toBe(0);
    },
  );

  it('does not warn inside inlineWorker', async () => {
    expect(await warnings('inlineWorker(solver)')).toBe(0);
  });
});
