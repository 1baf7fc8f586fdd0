const { hrtime, versions } = process;
const isNode = !versions.bun && !versions.deno;

/** Milliseconds, with fractions. In Node, `performance` would load ten modules in each worker. */
export const now: () => number = isNode
  ? () => {
      const time = hrtime();
      return time[0] * 1e3 + time[1] / 1e6;
    }
  : () => performance.now();

/** Origin of `now`, in ms of the clock that all threads and processes share: see `clock-origin.ts`. In Node, `now` is that clock. */
export const clockOrigin = (): number => (isNode ? 0 : performance.timeOrigin);
