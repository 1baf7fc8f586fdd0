// Passes on what a run takes from the journal without a task from the scheduler: pending outcomes, unfinished child
// tasks, and failed tasks of which the journal has the only record. The source decides when. README.md has the rules.

import { tryOr } from '../../../utils/try-or.js';
import type { Ticketed } from '../../pool-api.js';
import { AWAITED, CHILD, FAILED, PENDING, RETRIED } from '../earlier-outcomes.js';
import type { JournalRun } from '../run.js';
import { decodeValue } from '../storage/outcome-codec.js';
import type { OutcomeRow } from '../storage/schema.js';
import type { Steps } from './coroutine.js';
import type { Replay } from './replay.js';
import { isOfPart, type TaskFilter } from './task-filter.js';

interface StoredChild {
  readonly child: number;
  readonly task: unknown;
  /** Whether it holds its value of `distinct`, which it gives up just before the pool claims that for it. */
  readonly hasClaim: boolean | undefined;
}

/** The leftovers of one run. */
export class Leftovers {
  private readonly run: JournalRun;
  private readonly replay: Replay;
  private readonly filter: TaskFilter;
  /** The unfinished child tasks of earlier runs. Undefined once they have entered the pool. */
  private children: StoredChild[] | undefined = [];
  /** The ids that earlier ordered runs have executed, in their order, as far as this run has not passed them. */
  private readonly arrivals: IteratorObject<string, undefined>;
  /** The passed ids that have no outcome. */
  private readonly passedUnfinished = new Set<string>();
  private hasPassedAll = false;
  private readonly waitToRetry: () => Steps;

  /** @param waitToRetry - pauses until the pool wants another task */
  constructor(run: JournalRun, replay: Replay, filter: TaskFilter, waitToRetry: () => Steps) {
    this.run = run;
    this.replay = replay;
    this.filter = filter;
    this.waitToRetry = waitToRetry;
    this.arrivals = run.journal.arrivals();
  }

  /** Whether the child tasks of earlier runs, and their outcomes, have yet to be passed on. */
  get hasChildren(): boolean {
    return this.children !== undefined;
  }

  /**
   * In an ordered stream, a child follows its parent, which may be any of the scheduler's pending outcomes. It waits no
   * longer than that, or the descendants of new tasks would overtake its own.
   */
  get areChildrenDue(): boolean {
    const { earlier, options, hasChildTasks } = this.run;
    return options.ordered && this.hasChildren && (!hasChildTasks || earlier.count(PENDING, CHILD | RETRIED) === 0);
  }

  /** Whether an outcome has yet to be replayed, or a failure to be retried. */
  get hasOutcomes(): boolean {
    return this.replay.hasPending || this.run.earlier.count(RETRIED | AWAITED) > 0;
  }

  /** Reads the child tasks, and claims their values, so that no later task takes their place while they wait. */
  *loadChildren(): Steps {
    const { distinct, serializer, journal } = this.run;
    for (const page of journal.unfinishedChildren()) {
      for (const row of page) {
        const task = decodeValue(row.task, serializer);
        this.children?.push({ child: row.child, task, hasClaim: distinct && tryOr(() => distinct.claim(task)) });
        yield;
      }
      // A page costs a query even if it is empty because all its child tasks have finished, so it is a step of its own.
      yield;
    }
  }

  /**
   * The child tasks all waited in the queue when the last run ended. `distinct`, `priority` and `key` must see them all
   * again before the first one starts, so they go to the pool together, whatever its credits.
   */
  queueChildren(): void {
    const { filter, run, children = [] } = this;
    for (const { child, task, hasClaim } of children) {
      if (hasClaim) run.distinct?.release(task);
      filter.execute(task, { kind: 'child', value: child });
    }
    filter.flush();
    this.children = undefined;
  }

  /** Replays the finished child tasks in the order of their queueing, and then queues the others. */
  *emitChildren(): Steps {
    const { earlier, journal } = this.run;
    for (let child = 0; earlier.count(PENDING | CHILD) > 0; child++) {
      const seq = journal.find({ kind: 'child', value: child });
      if (seq !== undefined) yield* this.emitWithoutTask(seq, /* isPart */ false);
      yield;
    }
    this.queueChildren();
    yield;
  }

  /** Replays the pending outcomes that are `wanted`, in the order of storing. */
  *emitOutcomes(wanted: (row: OutcomeRow) => boolean): Steps {
    for (const outcome of this.replay.take(wanted)) {
      this.filter.restore(outcome);
      yield* this.replay.waitForConsumer();
    }
  }

  /** Whether leftovers may belong before a task, because its source leaves out the tasks whose results are saved. */
  mayPrecede(task: unknown): boolean {
    return this.run.plan.recordsArrivals && isOfPart(task) && !this.hasPassedAll && this.hasOutcomes;
  }

  /** Passes on the outcomes of the tasks that came before this one in earlier runs. */
  *emitBefore(task: unknown): Steps {
    const { journal, settings } = this.run;
    const id = tryOr(() => String(settings.id?.((task as Ticketed).value)));
    if (id === undefined) return;
    const seq = journal.find({ kind: 'id', value: id });
    // An input may repeat an id. Searching for one that has had its turn would emit all that is left.
    const isAhead = seq === undefined ? !this.passedUnfinished.has(id) : this.isOutstanding(seq);
    if (isAhead) yield* this.emitInOrderOfArrival(/* isPart */ true, id);
    // The task must be filtered in this step, because its id has been passed.
    yield* this.replay.waitForConsumer();
  }

  /**
   * Passes on all that is left.
   *
   * @param isPart - the input leaves out saved tasks, so a failed task that it lacks may still be a part of the job
   */
  *emitRest(isPart: boolean): Steps {
    const { earlier, plan } = this.run;
    if (plan.recordsArrivals) yield* this.emitInOrderOfArrival(isPart);
    for (const seq of isPart ? earlier.seqs(FAILED | AWAITED) : []) yield* this.emitWithoutTask(seq, isPart);
    yield* this.emitOutcomes((row) => row.child === null);
    yield* this.emitChildren();
  }

  /** Ends at the id `until`, if that is among the arrivals. A new task comes after them all. */
  private *emitInOrderOfArrival(isPart: boolean, until?: string): Steps {
    while (this.hasOutcomes) {
      const { value: id } = this.arrivals.next();
      this.hasPassedAll = id === undefined;
      if (id === undefined) return;
      const seq = this.run.journal.find({ kind: 'id', value: id });
      if (seq === undefined) this.passedUnfinished.add(id);
      if (id === until) return;
      if (seq !== undefined) yield* this.emitWithoutTask(seq, isPart);
      yield;
    }
  }

  /** Whether this run has yet to replay an outcome, or to retry it. */
  private isOutstanding(seq: number): boolean {
    const { earlier } = this.run;
    return earlier.has(seq, earlier.has(seq, RETRIED) ? AWAITED : PENDING);
  }

  /** Replays an outcome that is pending. If the input is a part, a failure that has to run again does so instead. */
  private *emitWithoutTask(seq: number, isPart: boolean): Steps {
    const { run, filter, replay } = this;
    if (isPart) yield* this.retry(seq);
    const isLeftOut = !isPart && run.earlier.has(seq, RETRIED);
    if (isLeftOut || !this.isOutstanding(seq)) return;
    filter.restore(replay.takeOne(run.journal.outcome(seq) as OutcomeRow));
    yield* replay.waitForConsumer();
  }

  /** If an outcome is a failure that has to run again, and its task has not come, executes the stored task. */
  private *retry(seq: number): Steps {
    const { run, filter } = this;
    if (!run.earlier.has(seq, AWAITED) || !filter.isRetried(seq)) return;
    yield* this.waitToRetry();
    filter.retryStored(run.journal.outcome(seq) as OutcomeRow);
    yield;
  }
}
