import type { Failure } from '../../journal/format/failure-codec.js';
import type { Fingerprint, TaskName } from '../protocol/messages.js';

/** So many hashes share an entry of a map. One entry for each would slow tiny tasks down. */
const PAGE = 64;

/** What is known about an open task beyond its name. Most tasks have no note. */
export interface TaskNote {
  /** For a child task: what it is, the index of its ancestor, and how many tasks of the scheduler were queued before it. */
  child?: { readonly value: unknown; readonly index: number; readonly after: number };
  attempts?: number;
  losses?: number;
  history?: Failure | undefined;
  /** Time of day of its next attempt. */
  dueAt?: number;
  /** How many of its several results the consumer has taken. */
  given?: number;
  /** Its child tasks are in the ledger, or done. */
  hasBorn?: boolean;
  /** The attempt that a host may have begun, if the task may be begun only once. */
  begun?: number;
}

/** Tasks whose outcome the consumer has taken. */
export interface TakenCounts {
  done: number;
  failed: number;
  retried: number;
  children: number;
}

/** The ledger as it is stored. */
export interface Checkpoint {
  /** If false, `notes` has only those that have changed. */
  readonly isSnapshot: boolean;
  readonly notes: readonly (readonly [TaskName, TaskNote | undefined])[];
  readonly open: readonly number[];
  readonly counts: TakenCounts;
  readonly hosts: Set<string>;
  readonly versions: Set<string>;
  readonly input: Fingerprint;
  readonly takenSum: number;
}

/** All that the next controller must know about the tasks of a run. A task is open until its outcome is taken. */
export class RunLedger {
  /** Child tasks are in the order of their birth. */
  readonly notes: Map<TaskName, TaskNote> = new Map();
  /** Ids of the hosts that may have tasks. */
  hosts: Set<string> = new Set();
  counts: TakenCounts = { done: 0, failed: 0, retried: 0, children: 0 };
  /** Of the worker files that have served the run. */
  versions: Set<string> = new Set();
  /** The tasks that were taken from the scheduler. */
  input: Fingerprint = { count: 0, sum: 0, last: 0 };
  /** The part of `input.sum` that belongs to tasks which are not open. A scheduler that can seek leaves these out. */
  takenSum = 0;
  /** The hashes of the open tasks that this controller has read, by the first number of their page. */
  private readonly hashes = new Map<number, number[]>();
  /** Ranges of open numbers: the first, the one after the last, the first … */
  private open: number[] = [0, Number.MAX_SAFE_INTEGER];
  private readonly dirty = new Set<TaskName>();
  private changesSinceSnapshot = Number.POSITIVE_INFINITY;

  isOpen(name: TaskName): boolean {
    return typeof name === 'number' ? this.nextOpen(name) === name : this.notes.has(name);
  }

  nextOpen(number: number): number {
    return Math.max(number, this.open[this.rangeOf(number)] as number);
  }

  note(name: TaskName, news: TaskNote): void {
    this.notes.set(name, Object.assign(this.notes.get(name) ?? {}, news));
    this.dirty.add(name);
  }

  noteHash(number: number, hash: number): void {
    const first = number - (number % PAGE);
    const page = this.hashes.get(first) ?? new Array<number>(PAGE);
    if (page[0] === undefined) this.hashes.set(first, page);
    page[number - first] = hash;
  }

  /** Records the children of a task, and returns their names. */
  addChildren(parent: TaskName, family: string, values: readonly unknown[]): string[] {
    const after = this.input.count;
    const index = this.indexOf(parent);
    this.note(parent, { hasBorn: true });
    return values.map((value, at) => {
      this.note(`${family}.${at}`, { child: { value, index, after } });
      return `${family}.${at}`;
    });
  }

  indexOf(name: TaskName): number {
    return typeof name === 'number' ? name : (this.notes.get(name)?.child?.index ?? 0);
  }

  take(name: TaskName, outcome: 'done' | 'failed', retries: number): void {
    this.counts[outcome]++;
    this.counts.retried += retries;
    if (this.notes.size > 0 && this.notes.delete(name)) this.dirty.add(name);
    if (typeof name !== 'number') return void this.counts.children++;
    const first = name - (name % PAGE);
    this.takenSum = (this.takenSum + (this.hashes.get(first)?.[name - first] ?? 0)) | 0;
    const { open } = this;
    const at = this.rangeOf(name);
    if (open[at] === name) open[at] = name + 1;
    else if (open[at + 1] === name + 1) open[at + 1] = name;
    else open.splice(at + 1, 0, name, name + 1);
    if (open[at] === open[at + 1]) open.splice(at, 2);
    if (this.nextOpen(first) >= first + PAGE) this.hashes.delete(first);
  }

  /** Returns what to store next, and at once: its parts go on changing. A snapshot comes when the changes since the last one are as large as it is. */
  checkpoint(): Checkpoint {
    const { notes, dirty, open, counts, hosts, versions, input, takenSum } = this;
    this.changesSinceSnapshot += dirty.size + open.length;
    const isSnapshot = this.changesSinceSnapshot >= notes.size;
    if (isSnapshot) this.changesSinceSnapshot = 0;
    const changed = isSnapshot ? [...notes] : [...dirty].map((name) => [name, notes.get(name)] as const);
    dirty.clear();
    return { isSnapshot, notes: changed, open, counts, hosts, versions, input, takenSum };
  }

  apply({ isSnapshot, notes, ...rest }: Checkpoint): void {
    if (isSnapshot) this.notes.clear();
    for (const [name, note] of notes) {
      if (note) this.notes.set(name, note);
      else this.notes.delete(name);
    }
    Object.assign(this, rest);
  }

  /** Returns the position of the first range that ends after a number. */
  private rangeOf(number: number): number {
    let [low, high] = [0, this.open.length / 2 - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.open[2 * middle + 1] as number) > number) high = middle;
      else low = middle + 1;
    }
    return 2 * low;
  }
}
