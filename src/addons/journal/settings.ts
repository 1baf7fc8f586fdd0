// The validated options of a journal.

export interface JournalSettings extends CommandSettings {
  readonly path: string;
  readonly id: ((task: unknown) => string | number | bigint) | undefined;
  readonly job: string;
  readonly force: boolean;
  readonly replay: 'none' | 'results';
  /** It is also set in every incremental run. */
  readonly retryFailed: boolean;
  readonly incremental: boolean;
  readonly allowShrink: boolean;
  readonly skipChangedTasks: boolean;
  readonly duplicateIds: 'error' | 'skip' | 'redelivered' | undefined;
  readonly syncInterval: number | 'always';
}

/** The settings that only the `rearguard` command can give. */
export interface CommandSettings {
  /** Distinguishes jobs with the same worker file or name. */
  readonly variant?: string | undefined;
  /**
   * Given if the id is the whole task. Returns another id for a task whose id has already come in this run. It takes
   * precedence over `duplicateIds`.
   */
  readonly renameRepeat?: ((id: string) => string) | undefined;
  /** Is told how many tasks a complete incremental run has forgotten, because they are gone. */
  readonly onForget?: ((count: number) => void) | undefined;
  /** Whether a failure ends the job although it is handled. */
  readonly failsFast?: boolean | undefined;
  /** Whether the input had lines that never became tasks. The command reports those itself. */
  readonly hasInvalidLines?: (() => boolean) | undefined;
}
