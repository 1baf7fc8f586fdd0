/** Whole numbers from 0, one bit for each. */
export class NumberSet {
  /** One more than the largest number in the set. */
  end = 0;
  private words = new Uint32Array(64);

  add(number: number): void {
    const at = Math.floor(number / 32);
    if (at >= this.words.length) {
      const words = new Uint32Array(Math.max(at + 1, 2 * this.words.length));
      words.set(this.words);
      this.words = words;
    }
    this.words[at] = (this.words[at] as number) | (1 << (number & 31));
    if (number >= this.end) this.end = number + 1;
  }

  has(number: number): boolean {
    return number < this.end && ((this.words[Math.floor(number / 32)] as number) & (1 << (number & 31))) !== 0;
  }

  /** Returns the first number from `from` on that is not in the set. */
  nextMissing(from: number): number {
    let number = from;
    while (number < this.end && this.has(number)) {
      const isWhole = (number & 31) === 0 && this.words[number / 32] === 0xffff_ffff;
      number += isWhole ? 32 : 1;
    }
    return number;
  }
}

/** What is known of a name. */
export const NEW = 0;
export const DONE = 1;
/** The name was seen in this run, done or not. */
export const SEEN = 2;

const FLAG = 0x8000_0000;

/**
 * Names of tasks, and which of them were seen in this run. It keeps 63 bits of a hash for each, not the name: ten million
 * names need 134 MB. That two of them have the same hash is as likely as 1 in 180,000.
 */
export class NameSet {
  private count = 0;
  /** Pairs of numbers, 0 and 0 where there is none. The highest bit of the first one says that the name was seen. */
  private slots = new Uint32Array(2 * 1024);
  /** A number for each pair of `slots`, once one is set. */
  private values: Float64Array | undefined;
  private high = 0;
  private low = 0;

  /** Adds the name of a task that is done: the UTF-8 of its JSON text from `start` to `end`. */
  addDone(bytes: Uint8Array, start: number, end: number): void {
    this.hash(bytes, start, end);
    const at = this.find();
    if (this.slots[at + 1] !== 0) return;
    this.insert(at, 0);
  }

  /** Adds a name as `addDone` does, with a number. */
  set(bytes: Uint8Array, start: number, end: number, value: number): void {
    this.addDone(bytes, start, end);
    this.hash(bytes, start, end);
    this.values ??= new Float64Array(this.slots.length / 2);
    this.values[this.find() / 2] = value;
  }

  get(bytes: Uint8Array): number | undefined {
    this.hash(bytes, 0, bytes.length);
    const at = this.find();
    return this.slots[at + 1] === 0 ? undefined : this.values?.[at / 2];
  }

  /** Returns what is known of a name, and remembers that it was seen in this run. */
  see(bytes: Uint8Array, end: number): typeof NEW | typeof DONE | typeof SEEN {
    this.hash(bytes, 0, end);
    const at = this.find();
    if (this.slots[at + 1] === 0) {
      this.insert(at, FLAG);
      return NEW;
    }
    const high = this.slots[at] as number;
    if (high >= FLAG) return SEEN;
    this.slots[at] = (high | FLAG) >>> 0;
    return DONE;
  }

  private insert(at: number, flag: number): void {
    this.slots[at] = (this.high | flag) >>> 0;
    this.slots[at + 1] = this.low;
    if (++this.count * 2 * 1.4 > this.slots.length) this.resize(2 * this.slots.length);
  }

  /** Returns where the name with the present hash is, or the free place for it. */
  private find(): number {
    const { slots, high, low } = this;
    const mask = slots.length - 1;
    let at = (low * 2) & mask;
    for (;;) {
      const there = slots[at + 1] as number;
      if (there === 0) return at;
      if (there === low && ((slots[at] as number) & ~FLAG) === high) return at;
      at = (at + 2) & mask;
    }
  }

  /** Makes room for about so many names at once, because growing takes half as much memory again. */
  reserve(count: number): void {
    let { length } = this.slots;
    while (count * 2 * 1.4 > length) length *= 2;
    if (length > this.slots.length) this.resize(length);
  }

  private resize(length: number): void {
    const { slots: old, values: oldValues } = this;
    const values = oldValues && new Float64Array(length / 2);
    this.slots = new Uint32Array(length);
    this.values = values;
    for (let from = 0; from < old.length; from += 2) {
      this.low = old[from + 1] as number;
      if (this.low === 0) continue;
      const high = old[from] as number;
      this.high = high & ~FLAG;
      const at = this.find();
      this.slots[at] = high;
      this.slots[at + 1] = this.low;
      if (values) values[at / 2] = oldValues[from / 2] as number;
    }
  }

  /** Two hashes with different factors, mixed at the end as in MurmurHash3. No step loses a bit. */
  private hash(bytes: Uint8Array, start: number, end: number): void {
    let high = 0x9747_b28c;
    let low = end - start;
    for (let i = start; i < end; i++) {
      const byte = bytes[i] as number;
      high = Math.imul(high ^ byte, 0xcc9e_2d51);
      high = (high << 15) | (high >>> 17);
      low = Math.imul(low ^ byte, 0x1b87_3593);
      low = (low << 13) | (low >>> 19);
    }
    this.high = mixed(high ^ low) & ~FLAG;
    // 0 stands for a free place.
    this.low = mixed(low + Math.imul(high, 31)) >>> 0 || 1;
  }
}

function mixed(hash: number): number {
  let h = hash ^ (hash >>> 16);
  h = Math.imul(h, 0x85eb_ca6b);
  h ^= h >>> 13;
  h = Math.imul(h, 0xc2b2_ae35);
  return h ^ (h >>> 16);
}
