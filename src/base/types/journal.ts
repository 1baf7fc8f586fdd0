/**
 * Keeps the outcomes of a stream of tasks, so that another process can go on where this one was killed. `fileJournal` of
 * `rearguard/journal` makes one.
 *
 * @typeParam T - task.
 */
export interface Journal<T = unknown> {
  /** Returns the id of a task. Absent if tasks are identified by their position. */
  id?(task: T): string;
  /** The text that names its job. Empty if it was given none. */
  readonly job: string;
  /** @internal */
  wrapStream(stream: never): unknown;
}
