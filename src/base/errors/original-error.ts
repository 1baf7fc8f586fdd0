import { TaskError } from './error-classes.js';

/**
 * Returns the value that the task handler threw, if there is one, or else the error itself, such as a
 * `TaskTimeoutError`.
 */
export const originalError = (error: unknown): unknown =>
  error instanceof TaskError && error.name === 'TaskError' && 'cause' in error ? error.cause : error;
