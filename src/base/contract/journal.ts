/**
 * Keeps the outcomes of a stream of tasks, so that another process can go on where this one was killed. `fileJournal` of
 * `rearguard/journal` makes one.
 */
export interface Journal {
  /** Name of the job that it belongs to. Empty if it was given none. */
  readonly name: string;
  /** @internal */
  follow(stream: never): unknown;
}
