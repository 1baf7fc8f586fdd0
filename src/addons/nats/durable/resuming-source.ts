import { ArrayQueue } from '../../../base/collections/array-queue.js';
import type { OpenSource, Restored, SourceSink, SourceStartOptions } from '../../../base/contract/source.js';
import { SourceError } from '../../../base/errors/error-classes.js';
import { LONG_ROW, SeekableSource } from '../../journal/seekable-source.js';
import type { TaskName } from '../protocol/messages.js';
import type { RunLedger } from './run-ledger.js';

/** What a source needs to go on where other controllers have stopped. */
export interface Resumption {
  readonly ledger: RunLedger;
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
}

/** Gives the pool the open tasks of a run, children included, in the order in which they were first queued. */
export class ResumingSource extends SeekableSource {
  private readonly config: ResumingSourceConfig;
  private openings = 0;
  private isStarted = false;
  private past: Resumption | undefined;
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
  start(past: Resumption | undefined): void {
    if (this.isClosed) return;
    this.past = past;
    if (!this.inner) this.openAt(this.config.canSeek ? (past?.ledger.nextOpen(0) ?? 0) : 0);
    this.isStarted = true;
    this.pump();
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
      this.isStarted && !this.hasBacklog && (this.ending !== undefined || (this.inner?.isSpent?.() ?? false));
    return this.wasSpent;
  }

  request(count: number): void {
    this.credits += count;
    this.pump();
  }

  /** Passes on what can be, and asks the scheduler for more. */
  pump(): void {
    if (!this.isStarted || this.isClosed || this.isPumping) return;
    const { past } = this;
    if (past) this.passOn(past);
    if (this.isClosed) return;
    const { caughtUp, ending } = this;
    if (!this.hasBacklog && ending) return this.stop(ending);
    if (!this.hasBacklog && caughtUp && this.number >= (past?.ledger.pulled ?? 0)) {
      this.caughtUp = undefined;
      return caughtUp();
    }
    this.ask(this.line.size);
  }

  private end(): void {
    const { sink } = this.config;
    const pulled = this.past?.ledger.pulled ?? 0;
    if (this.number >= pulled) return sink.end();
    const why = `an earlier controller of this run took ${pulled} tasks from its scheduler, but this one has fewer`;
    sink.fail(new SourceError(`${why}. For other tasks, give the option run another name`));
  }

  private get hasBacklog(): boolean {
    return this.line.size + this.aside.size + (this.past?.children.size ?? 0) > 0;
  }

  private received(tasks: unknown[]): void {
    const { past, number: first } = this;
    this.asked -= tasks.length;
    this.number += tasks.length;
    if (!past) return this.deliver(tasks);
    for (const [at, value] of tasks.entries()) if (past.ledger.isOpen(first + at)) this.line.push([first + at, value]);
    const next = past.ledger.nextOpen(this.number);
    if (this.isClosed) this.passOn(past);
    else if (this.config.canSeek && next - this.number > LONG_ROW) this.openAt(next);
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

  private takeNext({ ledger, children, running }: Resumption): readonly [TaskName, unknown] | undefined {
    const { aside, line } = this;
    for (const entry of aside) if (!running.has(entry[0]) && aside.delete(entry[0])) return entry;
    for (;;) {
      const name = children.peek();
      const child = name === undefined ? undefined : ledger.notes.get(name)?.child;
      const upcoming =
        (line.peek()?.[0] as number | undefined) ?? (this.ending ? Number.POSITIVE_INFINITY : this.number);
      const isChild = child !== undefined && child.after <= upcoming;
      const next = isChild ? ([name as string, child.value] as const) : line.peek();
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
