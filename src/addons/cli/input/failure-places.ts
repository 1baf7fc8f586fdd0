// Finds the line of the input from which a failed task has come, so that a log can name it without its content.

import type { Task } from '../../../task.js';
import type { PoolObservable } from '../../pool-api.js';
import type { TaskReader } from './task-reader.js';

export interface Positions {
  /** Returns the position in the input of the unsettled task with this index, unless it comes from the journal. */
  positionOf(index: number): number | undefined;
}

/** The place of each failed task, such as `tasks.ndjson:12`, by its last error. */
const places = new WeakMap<Error, string>();

/** Names the task that has failed with this error. That of a queue or of an unprintable result has no known place. */
export const placeOf = (error: Error): string => places.get(error) ?? 'a task';

/**
 * Notes the place of each task that fails. `DeadLetter.index` would name wrong lines: it does not tell a position in
 * the input from the index of a child task, or of a task that comes from the journal.
 */
export function notePlaces(pool: PoolObservable<unknown>, reader: TaskReader, journal?: Positions): void {
  const find = ({ index, parentSeq }: Task): string => {
    if (parentSeq !== undefined) return 'a child task';
    // A journal knows the position of a task until it has stored the outcome, which it does after this listener.
    const position = journal ? journal.positionOf(index) : index;
    return position === undefined ? 'a task of an earlier run' : reader.lineOf(position);
  };
  pool.observe({ failed: (task, { error }) => places.set(error, find(task)) });
}
