import type { FailedAttempt } from '../../../base/contract/outcome.js';
import type { Task, WorkerId } from '../../../base/contract/task.js';
import type { Consumer, MakeSink, ResultSink, SinkEvents } from '../../../pool/extension.js';
import { processReceipts } from '../../journal/process-receipts.js';
import type { CheckedRun } from '../options/check-nats-options.js';
import type { Pin, Pins } from './pins.js';

/** What the sink tells the journal of its run. */
export interface ReceiptEvents {
  readonly pins: Pins;
  /** Holds the message that the present answer to a task came in. */
  pinOf(task: Task): Pin;
  born(parent: Task, children: readonly Task[]): void;
  /** The consumer has taken the next of the several results of a task. */
  gave(task: Task): void;
  /** The consumer has taken all of a task. */
  taken(task: Task, outcome: 'done' | 'failed'): void;
  /** The task has failed, and nobody has accepted that as its outcome. */
  refused(task: Task): void;
  /** From now on, answers do not reach the consumer. */
  halted(): void;
}

/** Travels through the other sinks in place of a result, so that it is known which result the consumer takes. */
interface Receipt {
  value: unknown;
  readonly task: Task;
  readonly pin: Pin;
  readonly of: Several | undefined;
  isTaken: boolean;
}

/** A task with several results. */
interface Several {
  /** From the first one that was not taken. */
  readonly receipts: Receipt[];
  end: { readonly outcome: 'done' | 'failed'; readonly pin: Pin } | undefined;
}

/** Passes outcomes on, and reports each one that the consumer has taken. */
export class ReceiptSink implements ResultSink {
  readonly timed: boolean;
  private readonly inner: ResultSink;
  private readonly journal: ReceiptEvents;
  private readonly several = new Map<Task, Several>();
  private isMuted = false;
  private readonly leavesOrderedRest: boolean;
  /** `seq` of the first task that is left to the next controller of an ordered run. Results behind it are, too. */
  private gap = Number.POSITIVE_INFINITY;

  constructor(
    journal: ReceiptEvents,
    make: MakeSink,
    consumer: Consumer<unknown>,
    options: CheckedRun,
    events: SinkEvents,
  ) {
    this.journal = journal;
    this.leavesOrderedRest = options.ordered && options.whenLeft === 'keep';
    const isLeft = ({ task }: Receipt): boolean => task.seq > this.gap;
    const unwrapping: Consumer<unknown> = {
      get closed() {
        return consumer.closed;
      },
      outlet: consumer.outlet,
      ...(options.whenLeft === 'keep' && { keep: (receipt) => receipt }),
      next: (receipt) => {
        if (isLeft(receipt as Receipt)) return;
        // Before the consumer runs: it may end the run, whose last checkpoint must count this result.
        this.take(receipt as Receipt);
        consumer.next((receipt as Receipt).value);
      },
    };
    const process = options.processResult && processReceipts(options.processResult);
    const processResult =
      process &&
      ((receipt: unknown, task: unknown, host?: string) =>
        isLeft(receipt as Receipt) ? receipt : process(receipt, task, host));
    this.inner = make({ wanted: 'values', consumer: unwrapping }, { ...options, processResult }, events);
    this.timed = this.inner.timed;
  }

  enqueued(parent: Task, tasks: readonly Task[]): void {
    this.journal.born(parent, tasks);
  }

  deliver(
    worker: WorkerId,
    tasks: readonly Task[],
    values: readonly unknown[],
    times: readonly number[] | number,
  ): number {
    const receipts = tasks.map((task, at) => {
      // An earlier attempt may have given several results.
      const of = this.several.size > 0 ? this.several.get(task) : undefined;
      const receipt = this.receipt(task, values[at], of);
      if (of) this.end(task, 'done');
      return receipt;
    });
    return this.inner.deliver(worker, tasks, receipts, times);
  }

  parts(worker: WorkerId, task: Task, values: readonly unknown[]): number {
    const of = this.several.get(task) ?? { receipts: [], end: undefined };
    this.several.set(task, of);
    return this.inner.parts(
      worker,
      task,
      values.map((value) => this.receipt(task, value, of)),
    );
  }

  discard(task: Task, count: number): void {
    for (const { pin } of this.several.get(task)?.receipts.splice(-count, count) ?? []) this.journal.pins.release(pin);
    this.inner.discard?.(task, count);
  }

  ended(task: Task): void {
    this.end(task, 'done');
    this.inner.ended(task);
  }

  fail(task: Task, last: FailedAttempt): void {
    if (this.isMuted) return;
    const { journal } = this;
    const pin = journal.pinOf(task);
    let isSettled = false;
    this.inner.fail(task, last, () => {
      isSettled = true;
      this.end(task, 'failed', pin);
    });
    if (isSettled || !this.isMuted) return;
    journal.pins.release(pin);
    journal.refused(task);
  }

  cancel(tasks: readonly Task[], reason: unknown): void {
    this.journal.halted();
    if (this.leavesOrderedRest) for (const { seq } of tasks) this.gap = Math.min(this.gap, seq);
    this.inner.cancel(tasks, reason);
  }

  over(): void {
    this.inner.over();
  }

  mute(keepsEarlier?: boolean): void {
    this.isMuted = true;
    this.journal.halted();
    this.inner.mute(keepsEarlier);
  }

  private receipt(task: Task, value: unknown, of: Several | undefined): Receipt {
    const receipt = { value, task, pin: this.journal.pinOf(task), of, isTaken: false };
    of?.receipts.push(receipt);
    return receipt;
  }

  private end(task: Task, outcome: 'done' | 'failed', pin = this.journal.pinOf(task)): void {
    const of = this.several.get(task) ?? { receipts: [], end: undefined };
    of.end = { outcome, pin };
    this.advance(task, of);
  }

  private take(receipt: Receipt): void {
    receipt.isTaken = true;
    if (receipt.of) return this.advance(receipt.task, receipt.of);
    this.journal.pins.release(receipt.pin);
    this.journal.taken(receipt.task, 'done');
  }

  private advance(task: Task, { receipts, end }: Several): void {
    const { journal } = this;
    while (receipts[0]?.isTaken) {
      journal.pins.release((receipts.shift() as Receipt).pin);
      journal.gave(task);
    }
    if (!end || receipts.length > 0) return;
    this.several.delete(task);
    journal.pins.release(end.pin);
    journal.taken(task, end.outcome);
  }
}
