// The code that the workers of all contestants run.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';

/** Works for the given number of turns. Each step depends on the one before, so that neither the compiler nor the processor can shorten the work. */
export function burn(turns) {
  let x = turns | 0;
  for (let turn = 0; turn < turns; turn++) x = (Math.imul(x, 1664525) + 1013904223) | 0;
  return x;
}

/** Microseconds on a clock that all processes of a machine share. */
export const nowUs = () => Number(process.hrtime.bigint() / 1000n);

/** @param give how this contestant moves a buffer back instead of copying it */
const SOLVERS = (give) => ({
  sum: ({ a, b }) => a + b,
  spin: ({ a, turns }) => (burn(turns) === 0.5 ? -1 : a),
  // This must be an `async` function, because poolifier checks for that.
  wait: async ({ a, ms }) => wait(ms, a),
  /** Blocks its thread without using a processor, so that the result does not depend on how many there are. */
  block({ ms }) {
    if (ms > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
    return ms;
  },
  echo: ({ a, payload }) => ({ a, payload }),
  touch({ buffer }) {
    const bytes = new Uint8Array(buffer);
    for (let at = 0; at < bytes.length; at += 64) bytes[at]++;
    return give(buffer);
  },
  /** Kills its process, unless `file` says that it has done so before. Without a file it only returns when it began. */
  kill({ file }) {
    const beganAt = nowUs();
    if (!file) return { beganAt };
    if (existsSync(file)) return { beganAt, killedAt: Number(readFileSync(file)) };
    writeFileSync(file, `${nowUs()}`);
    return process.kill(process.pid, 'SIGKILL');
  },
  total({ shared, from, to }) {
    const bytes = new Uint8Array(shared, from, to - from);
    let total = 0;
    for (let at = 0; at < bytes.length; at += 4096) total += bytes[at];
    return total;
  },
});

/** Returns the solver of this process's load. An environment variable names it, because every pool passes those on to its workers. */
export const solverOf = (give = (value) => value) => SOLVERS(give)[process.env.BENCH_SOLVER];
