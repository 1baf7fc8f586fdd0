import { warn } from '#platform';

/** Warns that a scheduler has exceeded `stopTimeout`. `first` is the first parameter of its function. */
export function warnOfStuckScheduler(what: string, stopTimeout: number, first: 'from' | 'data'): void {
  warn(
    `a scheduler has not ${what} ${stopTimeout} ms (stopTimeout) after it was asked to stop, ` +
      'so the pool no longer waits for it. ' +
      `Write it as (${first}, signal) => …, and pass the signal to the operations that it awaits`,
  );
}
