import { performance } from 'node:perf_hooks';
import { unfaked } from '../../base/interop/real-timers.js';

const { bun, deno } = process.versions;
const hrtime = unfaked('hrtime', process.hrtime);

/** Milliseconds since a fixed moment, with fractions. Fake timers shadow the method of the prototype. */
export const now: () => number = (bun || deno ? performance : Object.getPrototypeOf(performance)).now.bind(performance);

/**
 * Origin of `performance.now()`, in ms of a clock that all threads and processes share. They use it to convert each
 * other's times.
 *
 * `performance.timeOrigin` is based on the wall clock. That clock can be set, and it keeps running while the machine
 * sleeps, so that the times of a worker that starts afterwards would be off by hours. Bun and Deno have no better one:
 * their `hrtime` restarts in each thread.
 */
export const clockOrigin: () => number =
  bun || deno ? () => performance.timeOrigin : () => Number(hrtime.bigint()) / 1e6 - now();
