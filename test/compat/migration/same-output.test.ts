import { expect, test } from 'vitest';
import { runExample } from '../../support/programs.js';

test.each(['piscina', 'tinypool', 'jest-worker', 'workerpool', 'poolifier', 'threads', 'p-limit'])(
  'the program with %s and the one with rearguard print the same',
  async (name) => {
    const main = name === 'jest-worker' ? 'main.cjs' : 'main.js';
    const [before, after] = await Promise.all(
      ['before', 'after'].map((side) => runExample(`examples/migration/${name}/${side}/${main}`)),
    );
    // The promise of poolifier's destroy() sometimes never settles. Node then exits with 13, and may warn.
    const isUnsettled = name === 'poolifier' && before?.code === 13;
    const stdout = expect.stringMatching(/\d/);
    expect(before).toMatchObject(isUnsettled ? { stdout } : { code: 0, stdout, stderr: '' });
    expect(after).toEqual({ code: 0, stdout: before?.stdout, stderr: '' });
  },
);
