// A set of integers in which a run of consecutive ones takes hardly more memory than a single one.

import { countUpTo } from '../../../utils/collections.js';

/** The numbers are divided into _pages_ of this size, so that a change is quick however many ranges the set has. */
const PAGE_SIZE = 4096;

const pageOf = (number: number): number => Math.floor(number / PAGE_SIZE);

/** A set of integers, kept as ranges. It is iterated in ascending order. */
export class NumberSet implements Iterable<number> {
  /**
   * The _bounds_ of each page that is not empty: the first number of each range, and the one after its last. For 1, 2,
   * 3 and 7, they are `[1, 4, 7, 8]`. So a number is in the set if an odd count of bounds is at most that number.
   */
  private readonly pages = new Map<number, number[]>();

  has(number: number): boolean {
    return countUpTo(this.pages.get(pageOf(number)) ?? [], number) % 2 === 1;
  }

  add(first: number, last: number = first): void {
    this.fill(first, last, 0);
  }

  delete(first: number, last: number = first): void {
    this.fill(first, last, 1);
  }

  /** Returns the first and the last number of each range. */
  ranges(): [number, number][] {
    const ranges: [number, number][] = [];
    for (const [, bounds] of [...this.pages].sort(([a], [b]) => a - b)) {
      for (let at = 0; at < bounds.length; at += 2) {
        const first = bounds[at] as number;
        const last = (bounds[at + 1] as number) - 1;
        // A range may go on from the previous page.
        const previous = ranges.at(-1);
        if (previous?.[1] === first - 1) previous[1] = last;
        else ranges.push([first, last]);
      }
    }
    return ranges;
  }

  [Symbol.iterator](): Iterator<number> {
    return numbersIn(this.ranges());
  }

  /**
   * Makes all numbers from `first` to `last` alike, page by page, by removing the bounds between them. Each end gets a
   * bound if the number beyond it is of the other kind.
   *
   * @param other - 0 to add them, and 1 to delete them
   */
  private fill(first: number, last: number, other: 0 | 1): void {
    for (let start = first; start <= last;) {
      const page = pageOf(start);
      const end = Math.min(last + 1, (page + 1) * PAGE_SIZE);
      const bounds = this.pages.get(page) ?? [];
      const from = countUpTo(bounds, start - 1);
      const to = countUpTo(bounds, end);
      const ends = from % 2 === other ? [start] : [];
      if (to % 2 === other) ends.push(end);
      bounds.splice(from, to - from, ...ends);
      if (bounds.length > 0) this.pages.set(page, bounds);
      else this.pages.delete(page);
      start = end;
    }
  }
}

/** Yields each number of some ranges, which include both of their ends. */
export function* numbersIn(ranges: Iterable<readonly [first: number, last: number]>): Generator<number> {
  for (const [first, last] of ranges) {
    for (let number = first; number <= last; number++) yield number;
  }
}
