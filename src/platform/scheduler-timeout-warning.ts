import { warn } from '#platform';

/** Says that a scheduler has outlasted `stopTimeout`. `first` is the first parameter of its function. */
export function warnOfStuckScheduler(what: string, stopTimeout: number, first: 'from' | 'data'): void {
  warn(
    `a scheduler has not ${what} ${stopTimeout} ms (stopTimeout) after it was told to stop, and is not waited for any longer. ` +
      `Write it as (${first}, signal) => …, and pass the signal to what it waits for`,
  );
}
