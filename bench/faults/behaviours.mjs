// The code that the workers of all pools run.
import { answeringRollCall } from '../support/roll-call.mjs';

/** The faults, in the order of the table. @type {Record<string, string>} */
export const FAULTS = {
  exit: 'process.exit',
  uncaught: 'Uncaught exception',
  oom: 'Out of memory',
  hang: 'Infinite loop',
  uncloneable: 'Uncloneable result',
};

/** Works for a moment, so that the good tasks are spread over both workers. */
const BUSY_MS = 1;

const behaviours = {
  exit: () => process.exit(3),
  uncaught() {
    setTimeout(() => {
      throw new Error('stray');
    }, 10);
    return new Promise(() => undefined);
  },
  oom() {
    const retained = [];
    for (;;) retained.push(new Array(100_000).fill(retained.length));
  },
  hang() {
    for (;;);
  },
  uncloneable: () => () => 'a function',
};

/**
 * Solves a task. A good one works for a moment. A faulty one fails at its first attempt, or at every attempt if `always` is set.
 *
 * @param {{ id: number, fault?: keyof typeof deeds, begun?: Int32Array, always?: boolean }} task
 */
function solveTask({ id, fault, begun, always }) {
  if (fault && (Atomics.add(begun, 0, 1) === 0 || always)) return behaviours[fault]();
  const until = performance.now() + BUSY_MS;
  while (performance.now() < until);
  return id;
}

export const solve = answeringRollCall(solveTask);
