import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { NumberSet } from '../../../../src/addons/journal/output/number-set.js';
import { runs } from '../../../support/property-runs.js';

/** The numbers lie on both sides of a power of two, where the set divides them into pages. */
const LOWEST = 2 ** 16 - 20;
const NUMBERS = [...Array(42).keys()].map((at) => LOWEST + at - 1);

/** A change without `length` is for one number. If its length is not positive, its range is empty. */
const change = fc.record({
  how: fc.constantFrom('add', 'delete'),
  first: fc.integer({ min: LOWEST, max: LOWEST + 30 }),
  length: fc.option(fc.integer({ min: -1, max: 9 }), { nil: undefined, freq: 2 }),
});

it('has the numbers of a plain Set after any changes, in ascending order and in as few ranges as possible', () => {
  const property = fc.property(fc.array(change, { maxLength: 30, size: 'max' }), (changes) => {
    const [set, model] = [new NumberSet(), new Set<number>()];
    for (const { how, first, length } of changes) {
      const last = length === undefined ? undefined : first + length - 1;
      set[how](first, last);
      for (let number = first; number <= (last ?? first); number++) model[how](number);

      const numbers = NUMBERS.filter((number) => model.has(number));
      const firsts = numbers.filter((number) => !model.has(number - 1));
      const lasts = numbers.filter((number) => !model.has(number + 1));
      expect([[...set], NUMBERS.filter((number) => set.has(number)), set.ranges()]).toEqual([
        numbers,
        numbers,
        firsts.map((start, at) => [start, lasts[at]]),
      ]);
    }
  });
  fc.assert(property, runs(4_000));
});

it('keeps a range that no plain Set could hold', () => {
  const set = new NumberSet();
  set.add(0, 2 ** 27);
  set.delete(2 ** 25);
  expect(set.ranges()).toEqual([
    [0, 2 ** 25 - 1],
    [2 ** 25 + 1, 2 ** 27],
  ]);
});
