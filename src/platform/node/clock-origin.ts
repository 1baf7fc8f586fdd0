import { performance } from 'node:perf_hooks';

const { bun, deno } = process.versions;

/**
 * Origin of `performance.now()`, in ms of a clock that all threads and processes share. They use it to convert each other's times.
 *
 * `performance.timeOrigin` is in time of the wall clock. That clock can be set, and it goes on while the machine sleeps, so that the times of a worker that starts
 * afterwards would be off by hours. Bun and Deno have no better one: their `hrtime` begins anew in each thread.
 */
export const clockOrigin: () => number =
  bun || deno ? () => performance.timeOrigin : () => Number(process.hrtime.bigint()) / 1e6 - performance.now();
