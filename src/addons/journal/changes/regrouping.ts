// Where all results are replayed, the values that a new batch shares with a stored one would count twice.

import { describeValue } from '../../../utils/describe.js';
import { tryOr } from '../../../utils/try-or.js';
import { isBatch } from '../../pool-api.js';
import { AWAITED, FAILED } from '../earlier-outcomes.js';
import type { JournalRun } from '../run.js';
import { decodeValue } from '../storage/outcome-codec.js';
import type { TaskKey } from '../storage/schema.js';
import { toText } from '../storage/values.js';
import { isReplaceable } from './changed-tasks.js';

/** Finds the stored batches whose values this run has grouped differently. */
export class Regrouping {
  private readonly run: JournalRun;
  private hasNewBatch = false;
  /** The id of a stored batch that is replayed whole, although only some of its values came under that id. */
  private cutBatch: TaskKey['value'] | undefined;

  constructor(run: JournalRun) {
    this.run = run;
  }

  /**
   * Notes a task that is about to run. Returns the stored batches that it replaces, because it has the values that gave
   * them their ids.
   *
   * @throws JournalError: it may share values with a result that cannot be replaced.
   */
  execute(task: unknown, key: TaskKey): number[] {
    const { journal, earlier, plan, settings } = this.run;
    if (!this.appliesTo(task)) return [];
    this.hasNewBatch = true;
    this.check();
    const replaced = new Set<number>();
    for (const value of earlier.count(AWAITED) > 0 ? task : []) {
      const id = tryOr(() => String(settings.id?.([value])));
      const seq = id === undefined || id === key.value ? undefined : journal.find({ kind: 'id', value: id });
      if (seq === undefined || !earlier.has(seq, AWAITED) || !this.isAmongStored(value, seq)) continue;
      // With `skipChangedTasks`, the input may lack its other values.
      if (plan.changedTask !== 'keep' && isReplaceable(seq, this.run)) replaced.add(seq);
      else if (!earlier.has(seq, FAILED)) throw this.errorFor(id);
    }
    return [...replaced];
  }

  /** Notes a task whose stored result `seq` is kept. Only with `skipChangedTasks` can that have more values. */
  skip(task: unknown, key: TaskKey, seq: number): void {
    const isUncompared = this.run.plan.changedTask === 'keep' && this.appliesTo(task);
    if (isUncompared && this.storedValues(seq).length > task.length) this.cutBatch = key.value;
  }

  /** @throws JournalError: the values that a cut batch lacks may have come in a new one. */
  check(): void {
    if (this.hasNewBatch && this.cutBatch !== undefined) throw this.errorFor(this.cutBatch);
  }

  private appliesTo(task: unknown): task is unknown[] {
    return this.run.tracker.replaysAll && !this.run.incremental && isBatch(task);
  }

  /** Several values may give the same id, as the lines of one order do, so the values themselves are compared. */
  private isAmongStored(value: unknown, seq: number): boolean {
    const textOf = (each: unknown): string => toText(each, this.run.serializer);
    return tryOr(() => this.storedValues(seq).map(textOf).includes(textOf(value)), false);
  }

  private storedValues(seq: number): unknown[] {
    const stored = decodeValue(this.run.journal.taskOf(seq) as string, this.run.serializer);
    return Array.isArray(stored) ? stored : [];
  }

  private errorFor(id: unknown): Error {
    return this.run.error(
      `the values of the stored batch with the id ${describeValue(id)} are now grouped differently, so some would ` +
        'count twice. To run changed batches again, set incremental (--incremental) and remove skipChangedTasks. To ' +
        'start again, delete the journal',
    );
  }
}
