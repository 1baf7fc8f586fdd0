import { expect, test } from 'vitest';
import { runExample } from '../../../support/programs.js';

test.each(['piscina', 'tinypool', 'jest-worker', 'workerpool', 'poolifier', 'threads', 'p-limit'])(
  'the program with %s and the one with rearguard print the same',
  async (name) => {
    const main = name === 'jest-worker' ? 'main.cjs' : 'main.js';
    const [before, after] = await Promise.all(
      ['before', 'after'].map((side) => runExample(`examples/migration/${name}/${side}/${main}`)),
    );
    // The promise of poolifier's destroy() sometimes never settles, and Node then exits with 13.
    const code = expect.toBeOneOf(name === 'poolifier' ? [0, 13] : [0]);
    expect(before).toEqual({ code, stdout: expect.stringMatching(/\d/), stderr: '' });
    expect(after).toEqual({ ...before, code: 0 });
  },
);
