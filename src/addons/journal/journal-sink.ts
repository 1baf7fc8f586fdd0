import type { FailedAttempt } from '../../base/contract/outcome.js';
import type { Task, WorkerId } from '../../base/contract/task.js';
import type { Serializer } from '../../base/serialization/serializer.js';
import type { CheckedSolveOptions, MakeSink, ResultConsumer, ResultSink, SinkEvents } from '../../pool/extension.js';
import { receiptConsumer } from './delivery/receipt-consumer.js';
import { receiptHooks } from './delivery/receipt-hooks.js';
import { LineWriter } from './format/line-writer.js';
import { OutcomeTexts } from './format/outcome-texts.js';
import { attemptText, failureText } from './format/record-text.js';
import { Receipt, type SeveralResults, type TakenOutcomes } from './taken-outcomes.js';
import type { TaskNames } from './task-names.js';

/** What the sink needs of the run that it belongs to. */
export interface SinkRun {
  readonly options: CheckedSolveOptions<unknown, unknown>;
  readonly serializer?: Serializer | undefined;
  readonly names: TaskNames;
  readonly taken: TakenOutcomes;
  /** Failed tasks of earlier runs that are reported again, with the receipt for their error. */
  readonly restoredFailures: Map<FailedAttempt, Receipt>;
  nextChild: number;
  readonly keepsFailures: boolean;
  readonly acknowledges: boolean;
  /** Appends records. `stored` is called once they are safe. @throws JournalError */
  append(text: string | Uint8Array, stored: () => void): void;
  /** Called when the outcomes of these tasks have been stored and passed on. */
  stored(tasks: readonly Task[]): void;
  cancelled(tasks: readonly Task[]): void;
  /** Closes the journal. */
  close(done: () => void): void;
}

interface Parts extends SeveralResults {
  /** The text of each result. */
  readonly texts: string[];
}

/** Stores each outcome in the journal, and then passes it on. */
export class JournalSink implements ResultSink {
  readonly timed: boolean;
  private readonly run: SinkRun;
  private readonly lines = new LineWriter();
  private readonly texts: OutcomeTexts;
  private readonly inner: ResultSink;
  private readonly events: SinkEvents;
  /** The consumer takes each result at once and in order. */
  private readonly isDirect: boolean;
  /** Failed tasks are emitted, as results are. */
  private readonly emitsFailures: boolean;
  /** Child tasks whose parent has no outcome yet, by the id of the parent. */
  private readonly children = new Map<number, readonly Task[]>();
  /** Results of tasks that are not over, by the id of the task. */
  private readonly partsOf = new Map<number, Parts>();
  /** The errors of failed tasks that come again only to be acknowledged. */
  private readonly takenBefore = new WeakSet<object>();
  /** Batches that are not stored yet, oldest first. */
  private readonly storing: (readonly Task[])[] = [];
  /** Set from `finish` until all outcomes are stored. */
  private onFinished: (() => void) | undefined;
  private isMuted = false;
  /** Why it is muted. */
  private reason: unknown;

  constructor(run: SinkRun, make: MakeSink, target: ResultConsumer, events: SinkEvents) {
    const { options } = run;
    this.run = run;
    this.texts = new OutcomeTexts(run.serializer);
    this.events = events;
    this.inner = make(receiptConsumer(target, run.taken), receiptHooks(options, this.takenBefore), events);
    this.timed = this.inner.timed;
    this.emitsFailures = target.wanted === 'outcomes';
    this.isDirect = target.wanted === 'values' && !options.ordered && !options.processResult && !run.acknowledges;
  }

  check(task: Task, result: unknown, children: readonly unknown[] | undefined, isPart: boolean): void {
    this.inner.check?.(task, result, children, isPart);
    this.texts.check(task, this.storedValue(task), result, children, isPart);
  }

  enqueued(parent: Task, tasks: readonly Task[]): void {
    this.children.set(parent.id, tasks);
  }

  deliver(
    worker: WorkerId,
    tasks: readonly Task[],
    values: readonly unknown[],
    times: readonly number[] | number,
  ): number {
    if (values[0] instanceof Receipt) return this.inner.deliver(worker, tasks, values, times);
    const first = this.run.taken.count;
    const at = Date.now();
    const { lines } = this;
    lines.clear();
    // Most consumers take each result at once and in order, so no receipt is needed.
    const receipts: Receipt[] | undefined = this.isDirect && this.partsOf.size === 0 ? undefined : [];
    let count = 0;
    let place = first;
    const isWritten = this.attempt(() => {
      for (; count < tasks.length; count++) {
        const task = tasks[count] as Task;
        const parts = this.partsOf.size > 0 ? this.takeParts(task, place) : undefined;
        // Records of tiny tasks are many: they leave out what they have in common with the one before.
        const isAlike =
          place > first &&
          typeof times === 'number' &&
          task.attempts === 0 &&
          (tasks[count - 1] as Task).attempts === 0;
        const ranMs = typeof times === 'number' ? times : (times[count] as number);
        this.beginRecord(task, isAlike ? '' : attemptText(worker, at, ranMs, task.attempts + 1));
        if (parts) {
          // An earlier attempt gave several results.
          parts.open++;
          lines.add(`,"results":[${[...parts.texts, this.texts.take(values[count])].join()}]`);
        } else lines.add(',"result":').value(values[count], this.texts);
        lines.finish();
        receipts?.push(new Receipt(values[count], parts ?? place));
        place++;
      }
    });
    if (!isWritten) this.inner.cancel(tasks.slice(count), this.reason);
    if (count === 0) return 0;
    const done = isWritten ? tasks : tasks.slice(0, count);
    const ran = isWritten || typeof times === 'number' ? times : times.slice(0, count);
    const results = receipts ?? (isWritten ? values : values.slice(0, count));
    return this.store(lines.records, place - first, done, () => this.inner.deliver(worker, done, results, ran));
  }

  parts(worker: WorkerId, task: Task, values: readonly unknown[]): number {
    if (values[0] instanceof Receipt) return this.inner.parts(worker, task, values);
    let parts = this.partsOf.get(task.id);
    if (!parts) {
      parts = { open: 0, outcome: undefined, texts: [] };
      this.partsOf.set(task.id, parts);
    }
    const own = parts;
    for (const value of values) own.texts.push(this.texts.take(value));
    own.open += values.length;
    return this.inner.parts(
      worker,
      task,
      values.map((value) => new Receipt(value, own)),
    );
  }

  ended(task: Task): void {
    // No worker had it: an earlier run did.
    if (task.leasedAt === 0) return this.inner.ended(task);
    const { taken } = this.run;
    const place = taken.count;
    const parts = this.takeParts(task, place);
    const facts = attemptText(task.worker, Date.now(), undefined, task.attempts + 1);
    const { lines } = this;
    lines.clear();
    const isWritten = this.attempt(() => {
      this.beginRecord(task, facts);
      lines.add(`,"results":[${parts?.texts.join() ?? ''}]`).finish();
    });
    if (!isWritten) return;
    this.store(lines.records, 1, [task], () => {
      this.inner.ended(task);
      if (!parts || parts.open === 0) taken.take(place);
      return 0;
    });
  }

  fail(task: Task, last: FailedAttempt): void {
    const { taken, names, restoredFailures } = this.run;
    const restored = restoredFailures.get(last);
    const tell = (receipt: Receipt): number => {
      if (this.emitsFailures) this.inner.fail(task, { ...last, error: receipt as never });
      else this.inner.fail(task, last, () => taken.reached(receipt, true));
      return 0;
    };
    if (restored !== undefined) {
      restoredFailures.delete(last);
      if (restored.wasTaken) this.takenBefore.add(last.error);
      tell(restored);
      return;
    }
    this.partsOf.delete(task.id);
    // The error ends the stream, and nobody has accepted it as the outcome of the task.
    if (!this.run.keepsFailures) {
      if (this.storing.length === 0) return this.inner.fail(task, last);
      // Earlier results wait for the disk. An empty record keeps the error behind them.
      this.store('', 0, [task], () => {
        this.inner.fail(task, last);
        return 0;
      });
      return;
    }
    const place = taken.count;
    const { lines } = this;
    lines.clear();
    const isWritten = this.attempt(() => {
      names.write(lines.begin(), task);
      lines
        .add(failureText(this.storedValue(task), last, task.history ?? [last], Date.now(), this.run.serializer))
        .finish();
    });
    if (isWritten) this.store(lines.records, 1, [task], () => tell(new Receipt(last.error, place)));
    else this.inner.cancel([task], this.reason);
  }

  cancel(tasks: readonly Task[], reason: unknown): void {
    for (const task of tasks) {
      this.run.names.take(task);
      this.partsOf.delete(task.id);
    }
    this.inner.cancel(tasks, reason);
    this.run.cancelled(tasks);
  }

  drop(values: readonly unknown[], reason: unknown): void {
    this.inner.drop?.(values, reason);
  }

  stopWaiting(reason: unknown): void {
    this.inner.stopWaiting?.(reason);
  }

  finish(done: () => void): void {
    this.onFinished = done;
    this.finishIfStored();
  }

  mute(reason: unknown, keepsEarlier?: boolean): void {
    this.isMuted = true;
    this.reason ??= reason;
    this.inner.mute(reason, keepsEarlier);
    this.finishIfStored();
  }

  /** Appends records, then passes on their outcomes. Returns how many results the consumer has taken by now. */
  private store(text: string | Uint8Array, count: number, tasks: readonly Task[], pass: () => number): number {
    const { taken } = this.run;
    const first = taken.count;
    const end = first + count;
    let takenAtOnce = 0;
    let isLater = false;
    let isStored = false;
    this.storing.push(tasks);
    taken.count = end;
    try {
      this.run.append(text, () => {
        isStored = true;
        // They were given up.
        if (this.storing[0] !== tasks) return;
        this.storing.shift();
        if (isLater) taken.release(first, end);
        const passed = taken.during(first, end, pass);
        if (!isLater) takenAtOnce = passed;
        else if (passed > 0) this.events.consumed(passed);
        if (count > 0) this.run.stored(tasks);
        this.finishIfStored();
      });
      isLater = true;
      // They wait for the disk, and the consumer must not be said to have them.
      if (!isStored) taken.hold(first, end);
    } catch (error) {
      taken.count = first;
      this.storing.pop();
      this.events.fatal(error);
      this.inner.cancel(tasks, error);
    }
    return takenAtOnce;
  }

  private finishIfStored(): void {
    const { onFinished } = this;
    if (!onFinished || (this.storing.length > 0 && !this.isMuted)) return;
    this.onFinished = undefined;
    // After an error, the rest may never be stored.
    for (const tasks of this.storing.splice(0)) this.inner.cancel(tasks, this.reason);
    this.inner.finish(() => this.run.close(onFinished));
  }

  /** Returns what is stored of a task. A message of a broker is of no use to a later run, and cannot be written. */
  private storedValue({ value }: Task): unknown {
    const { payload } = this.run.options;
    try {
      return payload ? payload(value) : value;
    } catch {
      return undefined;
    }
  }

  /** Returns the results that a task gave before, if there are any. Its outcome gets this place in the journal. */
  private takeParts(task: Task, place: number): Parts | undefined {
    const parts = this.partsOf.get(task.id);
    if (!parts) return undefined;
    this.partsOf.delete(task.id);
    parts.outcome = place;
    return parts;
  }

  /** Writes the record of a task that is done, up to its results. */
  private beginRecord(task: Task, facts: string): void {
    const { lines, run } = this;
    run.names.write(lines.begin(), task);
    const children = this.children.size > 0 ? this.children.get(task.id) : undefined;
    if (children) {
      this.children.delete(task.id);
      const values = children.map((child) => this.texts.take(child.value));
      lines.add(`,"firstChild":${run.nextChild},"children":[${values.join()}]`);
      for (const child of children) run.names.setChild(child, run.nextChild++);
    }
    if (facts) lines.add(facts);
    lines.add(',"task":').value(this.storedValue(task), this.texts);
  }

  /** Returns false if `write` throws. The stream has then failed. */
  private attempt(write: () => void): boolean {
    try {
      write();
      return true;
    } catch (error) {
      this.events.fatal(error);
      return false;
    }
  }
}
