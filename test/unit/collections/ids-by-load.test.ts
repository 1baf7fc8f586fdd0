import fc from 'fast-check';
import { expect, it } from 'vitest';
import { SortedIds } from '../../../src/base/collections/ids-by-load.js';

it.each([10, 3_000])('keeps up to %i ids in the order of a sorted list, while it grows and shrinks', (most) => {
  const ids = new SortedIds();
  const model = new Map<number, number>();
  const expectSame = (): void => {
    const sorted = [...model].sort(([a, loadOfA], [b, loadOfB]) => loadOfA - loadOfB || a - b);
    expect(Array.from({ length: ids.size }, (_, at) => ids.at(at))).toEqual(sorted.map(([id]) => id));
    expect([ids.first?.id, ids.at(ids.size)]).toEqual([sorted[0]?.[0], undefined]);
    for (const limit of [0, 1, 3, 9]) expect(ids.below(limit)).toBe(sorted.filter(([, load]) => load < limit).length);
  };
  for (let seed = 0; seed < 3; seed++) {
    for (const [id, load] of fc.sample(fc.tuple(fc.nat(most), fc.nat(4)), {
      seed,
      numRuns: 2 * most,
      unbiased: true,
    })) {
      ids.set(id, load);
      model.set(id, load);
    }
    expectSame();
    for (const id of [...model.keys()].slice(seed * 2)) {
      ids.delete(id);
      model.delete(id);
    }
    expectSame();
  }
});
