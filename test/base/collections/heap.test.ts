import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Heap } from '../../../src/collections.js';
import { runs } from '../../support/property-runs.js';

interface Value {
  rank: number;
  at: number;
}

const emptyHeap = (): Heap<Value> =>
  new Heap<Value>(
    (a, b) => a.rank < b.rank,
    (value, at) => {
      value.at = at;
    },
  );

function heapOf(ranks: readonly number[]): [Heap<Value>, Value[]] {
  const heap = emptyHeap();
  const values = ranks.map((rank) => ({ rank, at: -1 }));
  for (const value of values) heap.push(value);
  return [heap, values];
}

function drained(heap: Heap<Value>): (number | undefined)[] {
  const ranks: (number | undefined)[] = [];
  while (heap.size > 0) ranks.push(heap.pop()?.rank);
  return ranks;
}

const ascending = (ranks: readonly number[]): number[] => ranks.toSorted((a, b) => a - b);
const ranks = fc.array(fc.integer({ min: 0, max: 99 }), { maxLength: 60, size: 'max' });

describe('a heap', () => {
  test('pops the first value in sort order, regardless of insertion order', () => {
    fc.assert(
      fc.property(ranks, (given) => {
        expect(drained(heapOf(given)[0])).toEqual(ascending(given));
      }),
      runs(100),
    );
  });

  test('stays ordered after arbitrary removals, and tracks the index of each value', () => {
    fc.assert(
      fc.property(ranks, fc.nat(99), (given, limit) => {
        const [heap, values] = heapOf(given);
        for (const value of values) {
          expect(heap.at(value.at)).toBe(value);
          if (value.rank < limit) continue;
          expect(heap.removeAt(value.at)).toBe(value);
          expect(value.at).toBe(-1);
        }
        expect(drained(heap)).toEqual(ascending(given.filter((rank) => rank < limit)));
      }),
      runs(100),
    );
  });

  test('repositions a value whose sort key has changed', () => {
    fc.assert(
      fc.property(ranks, fc.infiniteStream(fc.nat(99)), (given, news) => {
        const [heap, values] = heapOf(given);
        for (const value of values) {
          value.rank = news.next().value as number;
          heap.reorder(value.at);
        }
        expect(drained(heap)).toEqual(ascending(values.map(({ rank }) => rank)));
      }),
      runs(100),
    );
  });

  test('drains all values in order', () => {
    const [heap] = heapOf([3, 1, 2]);
    expect(heap.clear()).toEqual([1, 2, 3].map((rank) => ({ rank, at: -1 })));
    expect(heap.size).toBe(0);
    expect(heap.pop()).toBeUndefined();
    expect(heap.peek()).toBeUndefined();
  });
});
