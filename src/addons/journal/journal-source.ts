import { warn } from '#platform';
import type {
  HandoverWatch,
  OpenSource,
  Restored,
  Source,
  SourceSink,
  SourceStartOptions,
} from '../../base/contract/source.js';
import type { Task } from '../../base/contract/task.js';
import { describeThrown } from '../../base/errors/describe-thrown.js';
import { describeValue } from '../../base/errors/describe-value.js';
import { Redeliveries } from './delivery/redeliveries.js';
import { childText, idText, numberText } from './format/record-text.js';
import type { KnownOutcomes } from './known-outcomes.js';
import { DONE, SEEN } from './known-tasks.js';
import { LONG_ROW, SeekableSource } from './seekable-source.js';
import type { OutcomesByName, StoredOutcome } from './stored-outcomes.js';
import type { TaskNames } from './task-names.js';

const SILENCE_MS = 10_000;
const SILENT =
  'the journal has passed over tasks that were done, and the scheduler has sent nothing since. If they are messages of a broker, it waits for their acknowledgement: acknowledge in onOutcome, which hears of these tasks too';

/** What the source needs of the run that it belongs to. */
export interface SourceRun {
  readonly names: TaskNames;
  readonly isOrdered: boolean;
  readonly skipsRepeatedIds: boolean;
  /** The tasks are messages of a broker. None is passed over: one that is done gets its stored outcome. */
  readonly acknowledges: boolean;
  /** Returns the outcome with which such a task is answered, if it has one. */
  outcomeOf(name: string): StoredOutcome | undefined;
  /** Returns the name of a task; undefined if tasks are known by their number. */
  readonly id: ((task: unknown) => string) | undefined;
  /**
   * Opens the journal. `known` is called with what it holds, perhaps before this returns. Returns what gives it up.
   */
  begin(known: (outcomes: KnownOutcomes) => void, failed: (error: unknown) => void): () => void;
  problem(message: string, cause?: unknown): Error;
  /** The outcomes of earlier runs that an ordered stream delivers again, each when the turn of its task has come. */
  readonly inOrder: OutcomesByName | undefined;
  /** Delivers outcomes of earlier runs. */
  announce(outcomes: readonly StoredOutcome[], deliver: (restored: Restored) => void): void;
  /** Fails a task that has no name. Nothing is stored. @throws the cause, if nobody takes failed tasks */
  failNameless(task: unknown, index: number, cause: Error, deliver: (restored: Restored) => void): void;
  /** Whether the consumer has enough of them for now. If so, `goOn` is called later. */
  waitForRoom(goOn: () => void): boolean;
  /** Delivers outcomes of earlier runs, then calls `done`. Returns what gives it up. */
  restore(deliver: (restored: Restored) => void, done: () => void, failed: (error: unknown) => void): () => void;
}

/** Gives the pool the tasks that have no outcome: first the child tasks that are left, then those of the scheduler. */
export class JournalSource extends SeekableSource implements SourceSink<unknown> {
  private readonly run: SourceRun;
  private readonly sink: SourceSink<unknown>;
  private readonly stage: SourceStartOptions['stage'];
  private readonly redeliveries: Redeliveries;
  private known: KnownOutcomes | undefined;
  private children: [number, unknown][] = [];
  private isWanted = false;
  private isRestoring = false;
  private isReady = false;
  private giveUp: (() => void) | undefined;
  private silence: ReturnType<typeof setTimeout> | undefined;
  private hasWarned = false;
  /** Whether the option `id` has given a name in this run, and whether it has failed to. */
  private hasNamed = false;
  private hasNameless = false;
  /** Number of tasks from which those without an outcome are being picked. */
  private picking = 0;
  /** Number of tasks that the pool has got. */
  private index = 0;
  private readonly encoder = new TextEncoder();
  private bytes = new Uint8Array(256);

  private readonly passRestored = (restored: Restored): void => {
    this.index += restored.values.length;
    this.sink.restored?.(restored);
  };
  private readonly refuse = (error: unknown): void => this.stop(() => this.sink.fail(error));

  constructor(
    run: SourceRun,
    openInner: OpenSource<unknown>,
    sink: SourceSink<unknown>,
    sourceOptions: Partial<SourceStartOptions> | undefined,
  ) {
    super(openInner, sourceOptions);
    this.run = run;
    this.redeliveries = new Redeliveries(run.isOrdered);
    this.sink = sink;
    this.stage = sourceOptions?.stage;
  }

  open(): this {
    this.giveUp = this.run.begin((known) => {
      this.known = known;
      this.children = [...known.children];
      this.restore();
    }, this.refuse);
    // A scheduler that pushes is opened at once, so that it loses nothing.
    if (this.run.id && !this.isClosed) this.inner ??= this.openInner(this);
    return this;
  }

  get handovers(): HandoverWatch | undefined {
    return this.sink.handovers;
  }

  /** If tasks have ids, the scheduler is opened only once, with this source. */
  override get watch(): Source['watch'] {
    const { inner } = this;
    return this.run.id ? inner?.watch && ((report) => inner.watch?.(report)) : super.watch;
  }

  get upstream(): Source['upstream'] {
    return this.run.id && this.inner?.upstream;
  }

  isSpent(): boolean {
    return this.isReady && this.children.length + this.redeliveries.size === 0 && (this.inner?.isSpent?.() ?? false);
  }

  request(count: number): void {
    this.credits += count;
    this.isWanted = true;
    if (this.isReady) this.pump();
    else this.restore();
  }

  override revokeCredits(): number {
    return super.revokeCredits(this.picking + this.redeliveries.size);
  }

  /** Tasks that are known by their number are made again by the next run. */
  drain(): boolean {
    return Boolean(this.run.id && this.isReady && !this.isClosed && this.inner?.drain?.());
  }

  override close(): void {
    if (this.isClosed) return;
    clearTimeout(this.silence);
    this.giveUp?.();
    this.dropRedeliveries();
    super.close();
  }

  next(tasks: unknown[]): void {
    this.asked -= tasks.length;
    this.accept(tasks);
  }

  /** Answers the redelivered messages that waited for the outcomes of these tasks. */
  stored(tasks: readonly Task[]): void {
    if (this.redeliveries.settle(tasks) && !this.isClosed) this.accept(this.redeliveries.takeAll());
  }

  /** Cancelled tasks get no stored outcome, so messages that wait for one would hold their credits forever. */
  cancelled(tasks: readonly Task[]): void {
    if (!this.redeliveries.settle(tasks)) return;
    this.dropRedeliveries();
    this.pump();
  }

  private dropRedeliveries(): void {
    const held = this.redeliveries.takeAll();
    if (held.length > 0) this.stage?.drop?.(held);
  }

  private accept(tasks: unknown[]): void {
    const numbers = this.known?.numbers;
    if (!this.run.id && this.number >= (numbers?.end ?? 0)) {
      this.run.names.countFrom(this.index, this.number);
      this.number += tasks.length;
      this.deliver(tasks);
      return this.pump();
    }
    const fresh: unknown[] = [];
    let problem: { readonly error: unknown } | undefined;
    this.picking = tasks.length;
    try {
      if (this.run.acknowledges) this.answer(tasks, fresh);
      else this.pick(tasks, fresh);
    } catch (error) {
      problem = { error };
    }
    this.picking = 0;
    if (fresh.length < tasks.length) this.handovers?.forget();
    if (this.inner?.isPushed && !this.answersTasks) this.watchSilence(fresh.length < tasks.length);
    this.deliver(fresh);
    if (problem) return this.stop(() => this.sink.fail(problem.error));
    const missing = this.run.id ? 0 : (numbers?.nextMissing(this.number) ?? 0);
    if (missing - this.number > LONG_ROW && !this.run.inOrder?.size && !this.isClosed) this.seek(missing, this);
    this.pump();
  }

  end(): void {
    this.ending = () => this.sink.end();
    this.pump();
  }

  fail(error: unknown): void {
    this.ending = () => this.sink.fail(error);
    this.pump();
  }

  /** Whether tasks of the scheduler may get an outcome without using a credit. */
  private get answersTasks(): boolean {
    return this.run.acknowledges || this.hasNameless;
  }

  /** A broker sends no more while its messages are not acknowledged, and nothing else would show why. */
  private watchSilence(hasPassedOver: boolean): void {
    clearTimeout(this.silence);
    if (!hasPassedOver || this.hasWarned || this.isClosed) return;
    this.silence = setTimeout(() => {
      this.hasWarned = this.asked > 0;
      if (this.hasWarned) warn(SILENT);
    }, SILENCE_MS).unref();
  }

  /** Delivers what is left of earlier runs. The pool takes nothing before its first request. */
  private restore(): void {
    if (!this.known || !this.isWanted || this.isRestoring || this.isClosed) return;
    this.isRestoring = true;
    this.giveUp = this.run.restore(this.passRestored, () => this.start(), this.refuse);
  }

  /** The journal was read, and the outcomes of earlier runs were delivered. */
  private start(): void {
    this.isReady = true;
    const missing = this.known?.numbers.nextMissing(0) ?? 0;
    // A task whose outcome is delivered again has its place in the order, so it is pulled as well.
    if (!this.run.id) this.seek(Math.min(missing, this.run.inOrder?.firstNumber ?? missing), this);
    this.pump();
  }

  /** Asks for tasks, as far as the pool wants them. */
  private pump(): void {
    if (!this.isReady || this.isClosed) return;
    const { inOrder, isOrdered } = this.run;
    if (inOrder && this.run.waitForRoom(() => this.pump())) return;
    // In an ordered stream, child tasks come after the tasks that were pulled before their parent was done.
    const isTurnOfChildren = !isOrdered || this.ending !== undefined;
    for (let next = isTurnOfChildren && inOrder?.takeAny(); next; next = inOrder?.takeAny()) {
      this.run.announce([next], this.passRestored);
      if (this.isClosed || this.run.waitForRoom(() => this.pump())) return;
    }
    if (isTurnOfChildren && this.children.length > 0 && this.credits > 0) {
      const next = this.children.splice(0, this.credits);
      for (const [at, [number]] of next.entries()) this.run.names.setPulled(this.index + at, childText(number));
      this.deliver(next.map(([, value]) => value));
    }
    if (this.isClosed || (isTurnOfChildren && this.children.length > 0)) return;
    if (this.ending && this.redeliveries.size === 0) return this.stop(this.ending);
    if (this.answersTasks && this.run.waitForRoom(() => this.pump())) return;
    this.ask(this.redeliveries.size);
  }

  private deliver(tasks: unknown[]): void {
    if (tasks.length === 0 || this.isClosed) return;
    this.credits -= tasks.length;
    this.index += tasks.length;
    this.sink.next(tasks);
  }

  /** Adds the tasks that have no outcome to `fresh`. @throws JournalError: a name is wrong */
  private pick(tasks: unknown[], fresh: unknown[]): void {
    const { id, names } = this.run;
    const known = this.known as KnownOutcomes;
    for (const task of tasks) {
      const index = this.index + fresh.length;
      if (id) {
        const name = this.nameOf(id, task);
        if (typeof name !== 'string') {
          this.deliver(fresh.splice(0));
          if (this.isClosed) return;
          this.run.failNameless(task, this.index, name, this.passRestored);
          continue;
        }
        const { written = 0 } = this.encode(name);
        const state = known.names.see(this.bytes, written);
        if (state === SEEN) {
          if (this.run.skipsRepeatedIds) continue;
          throw this.run.problem(
            `two tasks have the id ${name}: give each task its own, or set repeatedIds (--repeated-ids) to "skip". Messages of a broker may come twice if you acknowledge them in onOutcome`,
          );
        }
        if (state === DONE) {
          this.announceInOrder(idText(name), fresh);
          continue;
        }
        names.setPulled(index, idText(name));
      } else {
        const number = this.number++;
        if (known.numbers.has(number)) {
          this.announceInOrder(numberText(number), fresh);
          continue;
        }
        names.setPulled(index, numberText(number));
      }
      fresh.push(task);
    }
  }

  /** Like `pick`, and delivers the outcomes of the others. What is left at an error or the end is given back. */
  private answer(tasks: unknown[], fresh: unknown[]): void {
    const { run } = this;
    let at = 0;
    try {
      for (; at < tasks.length && !this.isClosed; at++) {
        const task = tasks[at];
        const name = this.nameOf(run.id as (task: unknown) => string, task);
        if (this.redeliveries.hold(task, name)) continue;
        const outcome = typeof name === 'string' ? run.outcomeOf(name) : undefined;
        if (typeof name === 'string' && !outcome) {
          this.redeliveries.track(this.index + fresh.length, name);
          run.names.setPulled(this.index + fresh.length, idText(name));
          fresh.push(task);
          continue;
        }
        this.deliver(fresh.splice(0));
        if (this.isClosed) return;
        if (outcome) run.announce([{ ...outcome, given: { task } }], this.passRestored);
        else run.failNameless(task, this.index, name as Error, this.passRestored);
      }
    } finally {
      const left = [...(this.isClosed ? fresh : []), ...tasks.slice(at)];
      if (left.length > 0) this.stage?.drop?.(left);
    }
  }

  /** Delivers the outcome of a task that an earlier run has solved, after the tasks before it. */
  private announceInOrder(name: string, fresh: unknown[]): void {
    const outcome = this.run.inOrder?.take(name);
    if (!outcome) return;
    this.deliver(fresh.splice(0));
    this.run.announce([outcome], this.passRestored);
  }

  /** Returns the name of a task as JSON, or why it has none. @throws JournalError: the function itself is wrong */
  private nameOf(id: (task: unknown) => string, task: unknown): string | Error {
    let name: unknown;
    try {
      name = id(task);
    } catch (error) {
      this.hasNameless = true;
      return this.run.problem(`the option id threw: ${describeThrown(error)}`, error);
    }
    if (typeof name === 'string') {
      this.hasNamed = true;
      return JSON.stringify(name);
    }
    const problem = this.run.problem(`the option id must return a string: it returned ${describeValue(name)}`);
    // One task may lack its field. But after a number or a promise for the first task, all others would fail too.
    if (!this.hasNamed && name !== undefined && name !== null) throw problem;
    this.hasNameless = true;
    return problem;
  }

  private encode(name: string): { readonly written?: number } {
    // A character takes at most three bytes.
    if (3 * name.length > this.bytes.length) this.bytes = new Uint8Array(6 * name.length);
    return this.encoder.encodeInto(name, this.bytes);
  }
}
