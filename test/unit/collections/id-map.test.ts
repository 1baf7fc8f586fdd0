import fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { IdMap } from '../../../src/base/collections/id-map.js';
import { runs } from '../../support/property-runs.js';

/** Ids that are close to each other and ids that are far apart. */
const arbitraryId = fc.oneof(
  fc.integer({ min: 0, max: 20 }),
  fc.constantFrom(4095, 4096, 8191, 8192, 2 ** 31, 2 ** 40),
);

describe('a map of ids', () => {
  test('makes one Map for each chunk, although it is emptied after every id', () => {
    const map = new IdMap<number>();
    let made = 0;
    vi.stubGlobal(
      'Map',
      class extends Map {
        readonly number = ++made;
      },
    );
    for (let id = 0; id < 3 * 4096; id++) map.set(id, id).delete(id);
    vi.unstubAllGlobals();
    expect(made).toBe(3);
  });

  test('holds what a Map would, whatever is done with it', () => {
    fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.constantFrom('set', 'set', 'set', 'set', 'delete', 'delete', 'clear'), arbitraryId)),
        (steps) => {
          const map = new IdMap<number>();
          const real = new Map<number, number>();
          for (const [i, [step, id]] of steps.entries()) {
            if (step === 'set') for (const each of [real, map]) each.set(id, i);
            else if (step === 'delete') expect(map.delete(id)).toBe(real.delete(id));
            else for (const each of [real, map]) each.clear();
            expect([map.size, map.get(id), map.has(id)]).toEqual([real.size, real.get(id), real.has(id)]);
          }
          expect(new Map(map)).toEqual(real);
          expect(map.ids().sort()).toEqual([...real.keys()].sort());
          expect([...map.values()].sort()).toEqual([...real.values()].sort());
        },
      ),
      runs(300),
    );
  });

  test('is in the order of its ids where they were counted up', () => {
    const ids = Array.from({ length: 10_000 }, (_, i) => i);
    const map = new IdMap<number>();
    for (const id of ids) map.set(id, id);
    for (const id of ids) if (id % 3 > 0) map.delete(id);
    expect(map.ids()).toEqual(ids.filter((id) => id % 3 === 0));
  });
});
