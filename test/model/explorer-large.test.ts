import { describe, expect, test } from 'vitest';
import { explore } from '../support/model/explore.js';
import { EVERY_KIND } from '../support/model/moves.js';
import { LARGE, WORLDS } from '../support/model/worlds.js';

describe('every invariant holds in every order of things, and every run ends, when', () => {
  test.each(WORLDS.filter(([, , states]) => states >= LARGE))('%s', (_promise, script, states) => {
    const { states: found, ends, kinds } = explore(script);
    expect(found).toBeGreaterThanOrEqual(states);
    expect(ends.size).toBeGreaterThan(0);
    expect(EVERY_KIND).toEqual(expect.arrayContaining([...kinds]));
  });
});
