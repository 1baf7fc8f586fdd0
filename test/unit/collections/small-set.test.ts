import fc from 'fast-check';
import { expect, it } from 'vitest';
import { SmallSet } from '../../../src/base/collections/small-set.js';

it('a small set has the members of a Set, in the same order', () => {
  const steps = fc.array(fc.tuple(fc.boolean(), fc.nat(3)), { maxLength: 40, size: 'max' });
  fc.assert(
    fc.property(steps, (changes) => {
      const [small, model] = [new SmallSet<number>(), new Set<number>()];
      for (const [isAdded, value] of changes) {
        expect(small.has(value)).toBe(model.has(value));
        if (isAdded) for (const set of [small, model]) set.add(value);
        else expect(small.delete(value)).toBe(model.delete(value));
        expect([small.size, small.first, ...small]).toEqual([model.size, [...model][0], ...model]);
      }
    }),
  );
});
