import { describeThrown } from '../../base/errors/describe-thrown.js';
import { describeValue } from '../../base/errors/describe-value.js';
import { isHeld } from '../../base/interop/held.js';
import type { Restored, SourceSink } from '../../base/types/source.js';
import type { Task } from '../../base/types/task.js';
import { taskError } from '../../pool/extension.js';
import type { Replay } from './delivery/replay.js';
import type { JournalRun } from './journal-run.js';
import type { TaskKey } from './storage/schema.js';

/** Decides for each task of the scheduler whether it is executed, skipped, or answered with its stored outcome. */
export class TaskFilter {
  /** The number of the scheduler's next task, if tasks have no ids. */
  number = 0;
  /** Tasks to execute. They are passed to the pool together, by `flush`. */
  readonly batch: unknown[] = [];
  /** Redelivered messages whose first delivery is still in the pool. In an ordered stream, also all later messages. */
  readonly waiting: unknown[] = [];
  private readonly awaitedIds = new Set<TaskKey['value']>();
  private readonly run: JournalRun;
  private readonly replay: Replay;
  private readonly pool: Pick<SourceSink<unknown>, 'next' | 'restored'>;
  /** The index that the pool will give to the next task. */
  private index = 0;
  private hasSeenId = false;

  constructor(run: JournalRun, replay: Replay, pool: Pick<SourceSink<unknown>, 'next' | 'restored'>) {
    this.run = run;
    this.replay = replay;
    this.pool = pool;
  }

  /**
   * Returns whether the task will be executed. It may be `Held`, and then reaches the pool with its ticket.
   *
   * @throws JournalError: its id is invalid or repeated.
   */
  add(task: unknown): boolean {
    const { options, isFromBroker, storesFailures } = this.run;
    if (options.ordered && this.waiting.length > 0) {
      this.waiting.push(task);
      return false;
    }
    const value = isHeld(task) ? task.value : task;
    const key = this.keyOf(value);
    if (key instanceof Error) {
      if (!storesFailures) throw key;
      this.restore(this.replay.reject(task, taskError({ value, index: this.index, attempts: 0 } as Task, key)));
      return false;
    }
    if (isFromBroker && this.answer(task, key)) return false;
    if (!isFromBroker && this.skip(key)) {
      // This journal replays the outcome if necessary, so upstream need not deliver the task again.
      if (isHeld(task)) task.ticket.release(true);
      return false;
    }
    this.execute(task, key);
    return true;
  }

  execute(task: unknown, key: TaskKey): void {
    this.run.keys.addPulled(this.index++, key);
    this.batch.push(task);
  }

  restore(outcome: Restored | undefined): void {
    if (!outcome) return;
    this.flush();
    this.index++;
    this.pool.restored?.(outcome);
  }

  flush(): void {
    if (this.batch.length > 0) this.pool.next(this.batch.splice(0));
  }

  /** Removes and returns the waiting messages, if a task that they wait for has left the pool. */
  takeUnblocked(): unknown[] {
    if ([...this.awaitedIds].every((id) => this.run.keys.hasId(id))) return [];
    this.awaitedIds.clear();
    return this.waiting.splice(0);
  }

  /** Returns whether the task is done or repeated. In an ordered stream, its outcome is replayed in its position. */
  private skip(key: TaskKey): boolean {
    const { journal, keys, options, settings } = this.run;
    const seq = journal.find(key);
    const isRepeated = seq === undefined ? keys.hasId(key.value) : !this.replay.visit(seq);
    if (isRepeated) {
      if (settings.duplicateIds === 'skip') return true;
      throw this.run.error(
        `two tasks have the id ${JSON.stringify(key.value)}: make the ids unique, or set duplicateIds ` +
          '(--duplicate-ids) to "skip". Redelivered broker messages are allowed if you acknowledge them in ' +
          'onOutcome',
      );
    }
    if (seq === undefined) return false;
    const row = options.ordered && this.replay.isDue(seq) && journal.outcome(seq);
    if (row) this.restore(this.replay.restore(row));
    return true;
  }

  /** Returns whether a broker's message gets the outcome of an earlier delivery, either now or once that is stored. */
  private answer(message: unknown, key: TaskKey): boolean {
    const { journal, keys, settings, storesFailures } = this.run;
    if (keys.hasId(key.value)) {
      this.awaitedIds.add(key.value);
      this.waiting.push(message);
      return true;
    }
    const seq = journal.find(key);
    const row = seq !== undefined && journal.outcome(seq);
    if (!row) return false;
    if (row.status === 'failed' && (settings.retryFailed || !storesFailures)) {
      journal.deleteOutcome(row.seq);
      return false;
    }
    this.restore(this.replay.restore(row, message));
    return true;
  }

  /** Returns an error if only this task has no id, and throws if the option `id` itself is wrong. */
  private keyOf(task: unknown): TaskKey | Error {
    const { id } = this.run.settings;
    if (!id) return { kind: 'number', value: this.number++ };
    let value: unknown;
    try {
      value = id(task);
    } catch (error) {
      return this.run.error(`the id option threw: ${describeThrown(error)}`, error);
    }
    if (typeof value === 'string') {
      this.hasSeenId = true;
      return { kind: 'id', value };
    }
    const error = this.run.error(`the id option must return a string: it returned ${describeValue(value)}`);
    // One task may lack its field. But after a number or a promise for the first task, all others would fail too.
    if (!this.hasSeenId && value !== undefined && value !== null) throw error;
    return error;
  }
}
