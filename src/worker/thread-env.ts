import type { TaskContext } from '../contract/solver.js';
import type { SpinWait } from '../runtime/spin-wait.js';
import type { ToTable } from '../wire/record-table.js';
import type { MemoryUse } from '../wire/worker-frames.js';
import type { Post } from './outbox.js';

/** What the worker runtime needs from its thread. */
export interface ThreadEnv {
  readonly post: Post;
  /** Undefined if records cannot travel as tables. */
  readonly toTable?: ToTable | undefined;
  /** Where `now()` began, in ms of a clock that all threads share. */
  readonly clockOrigin: number;
  /** Keeps the thread awake between tasks when that pays off; undefined in browsers. */
  readonly spinWait?: SpinWait | undefined;
  /** Runs code of a task outside of the call of its solver, so that what it prints is known to be of that task. Default: just runs it. */
  readonly inTask?: ((task: TaskContext, work: () => void) => void) | undefined;
  /** Milliseconds, with fractions. */
  now(): number;
  /** What this worker uses; undefined if the platform does not report it. */
  memory(): MemoryUse | undefined;
  /** Runs `work` after all frames that have already arrived. */
  later(work: () => void): void;
  /** Starts a timer in the time of `now`, and returns what cancels it. Default: `setTimeout`. */
  readonly startTimer?: ((work: () => void, ms: number) => () => void) | undefined;
  /** Closes the port after the last frame, so that the thread can end. */
  leave(): void;
  /** Ends the thread, even if user code keeps it alive. */
  exit(): void;
}
