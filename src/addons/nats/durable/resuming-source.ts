import { ArrayQueue } from '../../../base/collections/array-queue.js';
import type { OpenSource, Restored, SourceSink, SourceStartOptions } from '../../../base/contract/source.js';
import { decodeWith, type Serializer } from '../../../base/serialization/serializer.js';
import { LONG_ROW, SeekableSource } from '../../journal/seekable-source.js';
import type { Fingerprint, TaskName } from '../protocol/messages.js';
import { RunLedger } from './run-ledger.js';

/** What a source needs to go on where other controllers have stopped. */
export interface Resumption {
  /** The open child tasks, in the order of their birth. More may come while tasks are running. */
  readonly children: ArrayQueue<string>;
  /** Tasks that hosts still run for an earlier controller. */
  readonly running: ReadonlyMap<TaskName, unknown>;
  /** Called for each task that is passed on, in order. Returns its outcome if it has one. May throw. */
  claim(name: TaskName, value: unknown): Restored | undefined;
}

export interface ResumingSourceConfig {
  readonly open: OpenSource<unknown>;
  readonly sink: SourceSink<unknown>;
  readonly patience: Partial<SourceStartOptions> | undefined;
  /** The scheduler is a function that takes the number of its first task. */
  readonly canSeek: boolean;
  readonly isOrdered: boolean;
  /** Decodes the child tasks in the ledger. */
  readonly serializer?: Serializer | undefined;
  hashOf(number: number, task: unknown): number;
  /** The scheduler is not that of the run. */
  refuse(why: string): void;
  /** As far as can be seen, the scheduler is that of the run. Comes before its first open task, or its end. */
  recognized(ledger: RunLedger, isOver: boolean): void;
}

/** So many tasks are read at a time to compare them. */
const COMPARED = 256;

/**
 * Gives the pool the open tasks of a run, children included, in the order in which they were first queued. Before it
 * passes on any, it reads as far as earlier controllers have, and compares its tasks with theirs.
 */
export class ResumingSource extends SeekableSource {
  private readonly config: ResumingSourceConfig;
  private openings = 0;
  private isStarted = false;
  private ledger = new RunLedger();
  private past: Resumption | undefined;
  /** Of the hashes of the tasks before `number`. */
  private sum = 0;
  /** Another controller has delivered all results. */
  private isOver = false;
  /** Open tasks of the scheduler that were not passed on yet. */
  private readonly line = new ArrayQueue<readonly [TaskName, unknown]>();
  /** Running tasks that others have passed. */
  private readonly aside = new Map<TaskName, unknown>();
  private caughtUp: (() => void) | undefined;
  private wasSpent = false;
  private isPumping = false;

  constructor(config: ResumingSourceConfig) {
    super(config.open, config.patience);
    this.config = config;
  }

  /** Opens the scheduler. It is asked for nothing before `start`. */
  openAt(number: number): void {
    const opening = ++this.openings;
    const ifCurrent = (work: () => void): void => {
      if (opening !== this.openings) return;
      work();
      this.pump();
    };
    const endWith = (ending: () => void): void => ifCurrent(() => Object.assign(this, { ending }));
    this.seek(number, {
      next: (tasks) => ifCurrent(() => this.received(tasks)),
      end: () => endWith(() => this.end()),
      fail: (error) => endWith(() => this.config.sink.fail(error)),
    });
  }

  /** Begins to pass tasks on. A new run has no `past`. */
  start(ledger: RunLedger, past?: Resumption): void {
    if (this.isClosed) return;
    this.ledger = ledger;
    this.past = past;
    if (this.config.canSeek) this.sum = ledger.takenSum;
    if (!this.inner) this.openAt(this.nextNeeded(0));
    this.isStarted = true;
    this.pump();
  }

  /** Ends without a task if the scheduler has just those that another controller has finished. */
  confirm(input: Fingerprint): void {
    this.isOver = true;
    this.ledger.input = input;
    this.start(this.ledger);
  }

  /** Calls `done` when the pool has every task that earlier controllers had taken. */
  whenCaughtUp(done: () => void): void {
    this.caughtUp = done;
    if (this.isClosed) done();
    else this.pump();
  }

  isSpent(): boolean {
    // An iterator can be asked only once.
    this.wasSpent ||=
      this.isStarted &&
      !this.hasBacklog &&
      !this.isComparing &&
      (this.ending !== undefined || (this.inner?.isSpent?.() ?? false));
    return this.wasSpent;
  }

  request(count: number): void {
    this.credits += count;
    this.pump();
  }

  /** Passes on what can be, and asks the scheduler for more. */
  pump(): void {
    if (!this.isStarted || this.isClosed || this.isPumping) return;
    if (this.isComparing) return this.readOn();
    const { past } = this;
    if (past) this.passOn(past);
    if (this.isClosed) return;
    const { caughtUp, ending } = this;
    if (!this.hasBacklog && ending) return this.stop(ending);
    if (!this.hasBacklog && caughtUp) {
      this.caughtUp = undefined;
      return caughtUp();
    }
    this.ask(this.line.size);
  }

  private get isComparing(): boolean {
    return this.isOver || this.number < this.ledger.input.count;
  }

  private readOn(): void {
    if (this.ending) return this.stop(this.ending);
    if (this.asked > 0) return;
    this.asked = Math.min(COMPARED, Math.max(1, this.ledger.input.count - this.number));
    this.inner?.request(this.asked);
  }

  private end(): void {
    const { config, ledger } = this;
    const { count } = ledger.input;
    if (this.number < count)
      return config.refuse(`its controller took ${count} tasks from its scheduler, but this one has fewer`);
    if (this.isOver) config.recognized(ledger, true);
    config.sink.end();
  }

  /** The last task of the fingerprint is read even if it is done: else there might be nothing to compare. */
  private nextNeeded(number: number): number {
    return Math.min(this.ledger.nextOpen(number), Math.max(number, this.ledger.input.count - 1));
  }

  private get hasBacklog(): boolean {
    return this.line.size + this.aside.size + (this.past?.children.size ?? 0) > 0;
  }

  private received(tasks: unknown[]): void {
    const { past, ledger, config, isOver, number: first } = this;
    const { count, sum, last } = ledger.input;
    const refuse = (why: string): void => this.stop(() => config.refuse(why));
    if (tasks.length === 0) return;
    this.asked -= tasks.length;
    if (isOver && first >= count) return refuse(`it has ended after ${count} tasks, but this scheduler has more`);
    let hash = 0;
    for (const value of tasks) {
      const number = this.number++;
      const isOpen = !past || ledger.isOpen(number);
      hash = config.hashOf(number, value);
      if (isOpen || !config.canSeek) this.sum = (this.sum + hash) | 0;
      if (isOpen && !isOver) ledger.noteHash(number, hash);
      if (isOpen && past) this.line.push([number, value]);
      if (this.number !== count) continue;
      if (hash !== last || this.sum !== sum) return refuse(`its first ${count} tasks are not those of this scheduler`);
      if (past) config.recognized(ledger, false);
    }
    if (this.number > count) ledger.input = { count: this.number, sum: this.sum, last: hash };
    if (!past) return isOver ? undefined : this.deliver(tasks);
    const next = this.nextNeeded(this.number);
    if (this.isClosed && !this.isComparing) this.passOn(past);
    else if (!this.isClosed && config.canSeek && next - this.number > LONG_ROW) this.openAt(next);
  }

  private passOn(past: Resumption): void {
    const { sink } = this.config;
    const fresh: unknown[] = [];
    this.isPumping = true;
    try {
      for (;;) {
        const next = fresh.length < this.credits ? this.takeNext(past) : undefined;
        if (!next && fresh.length === 0) break;
        const restored = next && past.claim(...next);
        if (next && !restored) fresh.push(next[1]);
        else this.deliver(fresh.splice(0));
        if (restored) sink.restored?.(restored);
      }
    } catch (error) {
      this.deliver(fresh);
      this.stop(() => sink.fail(error));
    }
    this.isPumping = false;
  }

  private takeNext({ children, running }: Resumption): readonly [TaskName, unknown] | undefined {
    const { aside, line, ledger } = this;
    for (const entry of aside) if (!running.has(entry[0]) && aside.delete(entry[0])) return entry;
    for (;;) {
      const name = children.peek();
      const child = name === undefined ? undefined : ledger.notes.get(name)?.child;
      const upcoming =
        (line.peek()?.[0] as number | undefined) ?? (this.ending ? Number.POSITIVE_INFINITY : this.number);
      const isChild = child !== undefined && child.after <= upcoming;
      const next = isChild ? ([name as string, decodeWith(this.config.serializer, child.value)] as const) : line.peek();
      if (!next || (this.config.isOrdered && running.has(next[0]))) return undefined;
      (isChild ? children : line).take();
      if (!running.has(next[0])) return next;
      aside.set(...next);
    }
  }

  private deliver(tasks: unknown[]): void {
    if (tasks.length === 0) return;
    this.credits = Math.max(0, this.credits - tasks.length);
    this.config.sink.next(tasks);
  }
}
