import type { TestTask } from './pools.js';

/** A scheduler that never ends, with a record of how it was used. */
export interface Endless {
  readonly scheduler: () => Generator<TestTask>;
  /** Number of tasks that were pulled from it. */
  readonly pulled: number;
  /** Number of times it was released. */
  readonly returned: number;
  /** The largest number of tasks that it was ever ahead of the results taken. */
  readonly furthest: number;
  /** Number of results taken so far. The test sets it. */
  taken: number;
}

export function endless(action: (n: number) => TestTask = (value) => ({ do: 'echo', value })): Endless {
  let pulled = 0;
  let returned = 0;
  let furthest = 0;
  const seen: Endless = {
    taken: 0,
    get pulled() {
      return pulled;
    },
    get returned() {
      return returned;
    },
    get furthest() {
      return furthest;
    },
    *scheduler() {
      try {
        for (;;) {
          const task = action(pulled++);
          furthest = Math.max(furthest, pulled - seen.taken);
          yield task;
        }
      } finally {
        returned++;
      }
    },
  };
  return seen;
}
