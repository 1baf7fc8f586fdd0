import { TaskError } from './error-classes.js';

/** What a solver threw, if that is why a task failed; otherwise the error itself, such as a `TaskTimeoutError`. */
export const originalError = (error: unknown): unknown =>
  error instanceof TaskError && error.name === 'TaskError' && 'cause' in error ? error.cause : error;
