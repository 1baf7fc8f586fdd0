/**
 * Keeps the outcomes of a stream of tasks, so that another process can go on where this one was killed. `fileJournal` of
 * `rearguard/journal` makes one.
 */
export interface Journal {
  /** The text that names its job. Empty if it was given none. */
  readonly job: string;
  /** @internal */
  wrapStream(stream: never): unknown;
}
