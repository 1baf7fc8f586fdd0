/**
 * Records the outcomes of a stream of tasks, so that a job can resume after its process was killed. Create one with
 * `fileJournal` from `rearguard/journal`.
 *
 * @typeParam T - the task type.
 */
export interface Journal<T = unknown> {
  /** Returns the id of a task. Absent if tasks are identified by their position. */
  id?(task: T): string;
  /** The name of the job that this journal belongs to, or an empty string if none was given. */
  readonly job: string;
  /** @internal */
  wrapStream(stream: never): unknown;
}
