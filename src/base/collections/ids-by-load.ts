/** An id and its load. */
interface Load {
  readonly id: number;
  load: number;
}

/** Ids of workers, sorted by load and then by id. */
export class SortedIds {
  private readonly entries: Load[] = [];
  private readonly known = new Map<number, Load>();

  get size(): number {
    return this.known.size;
  }

  has(id: number): boolean {
    return this.known.has(id);
  }

  /** The entry with the lowest load; undefined if there is none. */
  get first(): Readonly<Load> | undefined {
    return this.entries[0];
  }

  /** Returns the id at a position in the order. */
  at(place: number): number | undefined {
    return this.entries[place]?.id;
  }

  /** Returns how many entries have a lower load. */
  below(load: number): number {
    return find(this.entries, load, Number.NEGATIVE_INFINITY);
  }

  set(id: number, load: number): void {
    const { entries, known } = this;
    const entry = known.get(id);
    if (!entry) {
      const added = { id, load };
      known.set(id, added);
      entries.splice(find(entries, load, id), 0, added);
    } else if (entry.load !== load) {
      entry.load = load;
      slide(entries, entries.indexOf(entry), entry);
    }
  }

  delete(id: number): void {
    const entry = this.known.get(id);
    if (!entry) return;
    this.known.delete(id);
    this.entries.splice(find(this.entries, entry.load, id), 1);
  }

  copy(): SortedIds {
    const copy = new SortedIds();
    for (const { id, load } of this.entries) copy.set(id, load);
    return copy;
  }
}

/** Returns the position of the first entry that does not come before this load and id. */
function find(list: readonly Load[], load: number, id: number): number {
  let low = 0;
  for (let high = list.length; low < high; ) {
    const middle = (low + high) >> 1;
    if (goesBefore(list[middle] as Load, load, id)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Moves an entry whose load has changed to its place, without allocating anything. */
function slide(list: Load[], from: number, entry: Load): void {
  const { load, id } = entry;
  let at = from;
  for (; at > 0 && !goesBefore(list[at - 1] as Load, load, id); at--) list[at] = list[at - 1] as Load;
  for (; at < list.length - 1 && goesBefore(list[at + 1] as Load, load, id); at++) list[at] = list[at + 1] as Load;
  list[at] = entry;
}

const goesBefore = (entry: Load, load: number, id: number): boolean =>
  entry.load < load || (entry.load === load && entry.id < id);
