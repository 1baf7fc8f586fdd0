const CHUNK = 4096;

/**
 * A map whose keys are numbers from a counter. It iterates in chunks of 4,096 neighbouring keys.
 *
 * A `Map` moves all of its entries whenever it has doubled, which takes tens of milliseconds for a hundred thousand of
 * them. This map never moves more than a few thousand.
 */
export class IdMap<V> {
  private readonly chunks = new Map<number, Map<number, V>>();
  private count = 0;
  /** The chunk that was used last is nearly always the next one to be used. */
  private lastAt = -1;
  private last: Map<number, V> | undefined;

  get size(): number {
    return this.count;
  }

  get(id: number): V | undefined {
    return this.chunkOf(id)?.get(id);
  }

  has(id: number): boolean {
    return this.chunkOf(id)?.has(id) ?? false;
  }

  set(id: number, value: V): this {
    const chunk = this.chunkOf(id) ?? this.addChunk(Math.floor(id / CHUNK));
    const before = chunk.size;
    chunk.set(id, value);
    this.count += chunk.size - before;
    return this;
  }

  delete(id: number): boolean {
    const chunk = this.chunkOf(id);
    if (!chunk?.delete(id)) return false;
    this.count--;
    // Keep the last chunk: a map that is filled and emptied all the time then needs only one.
    if (chunk.size === 0 && this.chunks.size > 1) {
      this.chunks.delete(this.lastAt);
      this.lastAt = -1;
      this.last = undefined;
    }
    return true;
  }

  clear(): void {
    this.chunks.clear();
    this.count = 0;
    this.lastAt = -1;
    this.last = undefined;
  }

  /** Returns all keys as an array. */
  ids(): number[] {
    const ids: number[] = [];
    for (const chunk of this.chunks.values()) for (const id of chunk.keys()) ids.push(id);
    return ids;
  }

  *entries(): IterableIterator<[number, V]> {
    for (const chunk of this.chunks.values()) yield* chunk;
  }

  *values(): IterableIterator<V> {
    for (const chunk of this.chunks.values()) yield* chunk.values();
  }

  [Symbol.iterator](): IterableIterator<[number, V]> {
    return this.entries();
  }

  private chunkOf(id: number): Map<number, V> | undefined {
    const at = Math.floor(id / CHUNK);
    if (at === this.lastAt) return this.last;
    const chunk = this.chunks.get(at);
    if (chunk) {
      this.lastAt = at;
      this.last = chunk;
    }
    return chunk;
  }

  private addChunk(at: number): Map<number, V> {
    // Otherwise the empty chunk that was kept would stay for good, and none after it would be kept.
    if (this.count === 0) this.chunks.clear();
    const chunk = new Map<number, V>();
    this.chunks.set(at, chunk);
    this.lastAt = at;
    this.last = chunk;
    return chunk;
  }
}
