import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { exposeSolver } from '../../dist/node/worker.js';
import { behaviourAt, KINDS } from './behaviours.mjs';

/** Counts attempts by behaviour, in a way that survives a crash: threads use shared memory, and processes append to a file. */
let countBegun;

const never = new Promise(() => undefined);

const behaviours = {
  ok: () => undefined,
  slow({ id }) {
    if (id % 2 === 0) return sleep(1 + (id % 15));
    const until = performance.now() + (id % 6);
    while (performance.now() < until);
  },
  throw() {
    throw new RangeError('a throw');
  },
  reject: () => Promise.reject(new TypeError('a reject')),
  exit: () => process.exit(3),
  uncaught() {
    setImmediate(() => {
      throw new Error('an uncaught one');
    });
    return never;
  },
  unhandled() {
    Promise.reject(new Error('an unhandled one'));
    return never;
  },
  oom() {
    const retained = [];
    for (;;) retained.push(new Array(500_000).fill(retained.length));
  },
  crash() {
    process.kill(process.pid, 'SIGSEGV');
    for (;;);
  },
  abort: () => process.abort(),
  kill: () => void setTimeout(() => process.exit(4), 1),
  stray() {
    setImmediate(() => {
      throw new Error('a stray one');
    });
  },
  loop() {
    for (;;);
  },
  loopAware(_, context) {
    while (!context.aborted);
  },
  never: () => never,
  neverAware: (_, { signal }) =>
    new Promise((_resolve, reject) => signal.addEventListener('abort', () => reject(signal.reason))),
};

function solve(task, context) {
  const { attempt } = context;
  const kind = behaviourAt(task, attempt);
  countBegun(KINDS.indexOf(kind));
  // The pool discards these children unless this attempt succeeds.
  for (const child of task.children ?? []) context.enqueue(child);
  const value = kind === 'uncloneable' ? () => 'a function' : { id: task.id, attempt };
  const waits = behaviours[kind]?.(task, context);
  return waits ? waits.then(() => value) : value;
}

export default exposeSolver(solve, {
  setup(data) {
    const { begun } = data;
    countBegun =
      typeof begun === 'string'
        ? (kind) => appendFileSync(begun, Uint8Array.of(kind))
        : (kind) => void Atomics.add(begun, kind, 1);
  },
});
