// Where all results are replayed, the values that a new batch shares with a stored one would count twice.
//
// Most runs form the same batches again. So the values of the stored ones are indexed only when a batch differs, and
// only for those whose tasks have not come by then.

import { describeValue } from '../../../utils/describe.js';
import { tryOr } from '../../../utils/try-or.js';
import { isBatch, isTicketed } from '../../pool-api.js';
import { AWAITED, FAILED } from '../earlier-outcomes.js';
import type { Steps } from '../input/coroutine.js';
import type { JournalRun } from '../run.js';
import { decodeValue } from '../storage/outcome-codec.js';
import { toText } from '../storage/values.js';
import { isReplaceable } from './changed-tasks.js';

/** Finds the stored batches whose values this run has grouped differently. */
export class Regrouping {
  private readonly run: JournalRun;
  private hasIndex = false;
  /** The stored batches that are replayed whole, although only some of their values came under their ids. */
  private readonly cut = new Set<number>();

  constructor(run: JournalRun) {
    this.run = run;
  }

  /** Whether `index` has to run before this task is filtered. It may have a ticket. */
  needsIndex(task: unknown): boolean {
    const { journal, earlier, tracker, incremental, settings } = this.run;
    const batch = isTicketed(task) ? task.value : task;
    if (this.hasIndex || !tracker.replaysAll || incremental || !isBatch(batch)) return false;
    const isStored = (): boolean => {
      const seq = journal.find({ kind: 'id', value: String(settings.id?.(batch)) });
      return seq !== undefined && journal.taskOf(seq) === this.textOf(batch);
    };
    return earlier.count(AWAITED) > 0 && !tryOr(isStored);
  }

  *index(): Steps {
    for (const seq of this.run.earlier.seqs(AWAITED)) {
      this.run.journal.indexTexts(seq, this.storedTexts(seq));
      yield;
    }
    this.hasIndex = true;
  }

  /**
   * Returns the other stored batches that a task replaces, because it shares values with them.
   *
   * @param kept - the `seq` of its own outcome, unless it is about to run
   * @throws JournalError: it shares values with a result that cannot be replaced.
   */
  replacedBy(task: unknown, kept: number | undefined): number[] {
    const { journal, earlier, plan } = this.run;
    if (!this.hasIndex || !isBatch(task)) return [];
    if (kept !== undefined && this.storedTexts(kept).length > task.length) this.cut.add(kept);
    const texts = new Set(tryOr(() => this.textsOf(task)));
    return journal.findByTexts([...texts]).filter((seq) => {
      const isUnclaimed = seq !== kept && (earlier.has(seq, AWAITED) || this.cut.has(seq));
      if (!isUnclaimed || !this.storedTexts(seq).some((text) => texts.has(text))) return false;
      // With `skipChangedTasks`, the input may lack the other values of that batch.
      if (plan.changedTask !== 'keep' && isReplaceable(seq, this.run)) return true;
      if (earlier.has(seq, FAILED)) return false;
      throw this.run.error(
        `the values of the stored batch with the id ${describeValue(journal.outcome(seq)?.id)} are now grouped ` +
          'differently, so some would count twice. To run changed batches again, set incremental (--incremental) and ' +
          'remove skipChangedTasks. To start again, delete the journal',
      );
    });
  }

  private textOf(value: unknown): string {
    return toText(value, this.run.serializer);
  }

  /**
   * Returns the text by which each value is recognised. With `skipChangedTasks`, a value may differ from its stored copy,
   * so that is the id that it would have as a batch of its own. But several values may give one id, as the lines of an
   * order do, and then only the values themselves tell.
   */
  private textsOf(values: unknown[]): string[] {
    const { plan, settings } = this.run;
    const ids = plan.changedTask === 'keep' && tryOr(() => values.map((value) => `id ${settings.id?.([value])}`));
    return ids && new Set(ids).size === values.length ? ids : values.map((value) => this.textOf(value));
  }

  private storedTexts(seq: number): string[] {
    const stored = decodeValue(this.run.journal.taskOf(seq) as string, this.run.serializer);
    return Array.isArray(stored) ? this.textsOf(stored) : [];
  }
}
