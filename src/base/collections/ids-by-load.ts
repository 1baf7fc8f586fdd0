/** An id and its load. */
interface Load {
  readonly id: number;
  load: number;
}

/** A longer block is cut in two. The workers of one machine fit into one. */
const LONGEST_BLOCK = 512;

/**
 * Ids of workers, sorted by load and then by id. They are kept in blocks, so that a change moves the entries of two
 * blocks at most, even with the slots of a thousand hosts.
 */
export class SortedIds {
  /** A block is empty only if it is the only one. */
  private readonly blocks: Load[][] = [[]];
  private readonly known = new Map<number, Load>();

  get size(): number {
    return this.known.size;
  }

  has(id: number): boolean {
    return this.known.has(id);
  }

  /** The entry with the lowest load; undefined if there is none. */
  get first(): Readonly<Load> | undefined {
    return this.blocks[0]?.[0];
  }

  /** Returns the id at a position in the order. */
  at(place: number): number | undefined {
    let rest = place;
    for (let i = 0; i < this.blocks.length; i++) {
      const block = this.blocks[i] as Load[];
      if (rest < block.length) return block[rest]?.id;
      rest -= block.length;
    }
    return undefined;
  }

  /** Returns how many entries have a lower load. */
  below(load: number): number {
    if ((this.blocks[0]?.[0]?.load ?? load) >= load) return 0;
    let i = this.blockOf(load, Number.NEGATIVE_INFINITY);
    let count = find(this.blocks[i] as Load[], load, Number.NEGATIVE_INFINITY);
    while (i > 0) count += (this.blocks[--i] as Load[]).length;
    return count;
  }

  set(id: number, load: number): void {
    const { blocks, known } = this;
    let entry = known.get(id);
    if (entry?.load === load) return;
    if (entry && blocks.length === 1) {
      const block = blocks[0] as Load[];
      entry.load = load;
      return slide(block, block.indexOf(entry), entry);
    }
    if (entry) this.remove(entry);
    entry = { id, load };
    known.set(id, entry);
    const i = this.blockOf(load, id);
    const block = blocks[i] as Load[];
    block.splice(find(block, load, id), 0, entry);
    if (block.length > LONGEST_BLOCK) blocks.splice(i + 1, 0, block.splice(LONGEST_BLOCK / 2));
  }

  delete(id: number): void {
    const entry = this.known.get(id);
    if (!entry) return;
    this.known.delete(id);
    this.remove(entry);
  }

  copy(): SortedIds {
    const copy = new SortedIds();
    for (const block of this.blocks) for (const { id, load } of block) copy.set(id, load);
    return copy;
  }

  private remove({ id, load }: Load): void {
    const i = this.blockOf(load, id);
    const block = this.blocks[i] as Load[];
    block.splice(find(block, load, id), 1);
    if (block.length === 0 && this.blocks.length > 1) this.blocks.splice(i, 1);
  }

  /** Returns the index of the block in which this load and id belong. */
  private blockOf(load: number, id: number): number {
    let low = 0;
    for (let high = this.blocks.length - 1; low < high; ) {
      const middle = (low + high) >> 1;
      if (goesBefore(this.blocks[middle]?.at(-1) as Load, load, id)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Returns the position of the first entry that does not come before this load and id. */
function find(block: readonly Load[], load: number, id: number): number {
  let low = 0;
  for (let high = block.length; low < high; ) {
    const middle = (low + high) >> 1;
    if (goesBefore(block[middle] as Load, load, id)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Moves an entry whose load has changed to its place, without allocating anything. */
function slide(block: Load[], from: number, entry: Load): void {
  const { load, id } = entry;
  let at = from;
  for (; at > 0 && !goesBefore(block[at - 1] as Load, load, id); at--) block[at] = block[at - 1] as Load;
  for (; at < block.length - 1 && goesBefore(block[at + 1] as Load, load, id); at++) block[at] = block[at + 1] as Load;
  block[at] = entry;
}

const goesBefore = (entry: Load, load: number, id: number): boolean =>
  entry.load < load || (entry.load === load && entry.id < id);
