/** One line that a worker printed. */
export interface LogLine {
  readonly workerId: number;
  /** Id of the task that printed it, as in `TaskContext`. Undefined outside of tasks: in hooks, and while the worker file loads. */
  readonly taskId: number | undefined;
  readonly stream: 'stdout' | 'stderr';
  /** The line without its line break. A line of more than 16,384 characters comes in pieces. */
  readonly text: string;
  /** When the line was written, in milliseconds since the epoch, as `Date.now()` gives them. */
  readonly at: number;
}
