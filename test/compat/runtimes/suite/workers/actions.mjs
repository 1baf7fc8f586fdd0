// Runs the action that its task names: `{ do: 'double', value: 21 }`.
import { setTimeout as sleep } from 'node:timers/promises';
import { threadId } from 'node:worker_threads';
import { exposeSolver, transfer } from 'rearguard/worker';
import { blockWhile, countUp, read, waitWhile } from '../../../../fixtures/shared-cells.mjs';

const once = new Set();

/** Registers the arrival of a task at the gate. */
function arrive(gate) {
  if (gate) countUp(gate, 1);
}

const never = () => new Promise(() => undefined);

const actions = {
  echo: ({ value }) => value,
  double: ({ value }) => value * 2,
  thread: () => `${process.pid} ${threadId}`,
  pid: () => process.pid,
  variable: ({ name }) => process.env[name],
  global: ({ name }) => globalThis[name],
  print: ({ value }) => console.log(value),
  facts: (_, { attempt, taskId, workerId }) => ({ attempt, taskId, workerId }),
  kind: ({ value }) => Object.prototype.toString.call(value),
  bytes: ({ value }) => Array.from(value),
  // Time
  sleep: ({ ms, value }) => sleep(ms, value),
  sleepUnlessAborted: ({ ms }, { signal }) => sleep(ms, undefined, { signal }),
  endless({ gate }) {
    arrive(gate);
    for (;;);
  },
  loopUntilAborted({ gate }, context) {
    arrive(gate);
    while (!context.aborted);
  },
  waitForAbort({ gate, observed }, { signal }) {
    arrive(gate);
    return new Promise((_, reject) => {
      signal.addEventListener('abort', () => {
        arrive(observed);
        reject(signal.reason);
      });
    });
  },
  hold({ gate, value }) {
    arrive(gate);
    blockWhile(gate, 0, 0);
    return value;
  },
  async holdWithoutBlocking({ gate, value }) {
    arrive(gate);
    await waitWhile(gate, 0, 0);
    return value;
  },
  /** The number of tasks of its kind that run at the same time, itself included. */
  async together({ cells }) {
    const running = countUp(cells, 0) + 1 - read(cells, 1);
    await sleep(2);
    countUp(cells, 1);
    return running;
  },
  // Streaming results
  *plod({ ms }) {
    for (;;) {
      for (const end = performance.now() + ms; performance.now() < end;);
      yield 'a step';
    }
  },
  *count({ to }) {
    for (let n = 1; n <= to; n++) yield n;
  },
  async *countSlowly({ to }) {
    for (let n = 1; n <= to; n++) {
      await sleep(1);
      yield n;
    }
  },
  *countUntilClosed({ closed }) {
    try {
      for (let n = 1; ; n++) yield n;
    } finally {
      arrive(closed);
    }
  },
  tree({ depth }, { enqueue }) {
    for (let child = 0; child < 2 && depth > 0; child++) enqueue({ do: 'tree', depth: depth - 1 });
    return depth;
  },
  // Faults
  throw() {
    throw Object.assign(new RangeError('out of range', { cause: new Error('the reason') }), { code: 'E_RANGE', at: 7 });
  },
  throwValue({ value }) {
    throw value;
  },
  throwUntil({ attempt }, context) {
    if (context.attempt < attempt) throw new Error(`attempt ${context.attempt}`);
    return context.attempt;
  },
  uncloneable: () => () => 'a function',
  exit: ({ code }) => process.exit(code),
  kill: ({ signal }) => void process.kill(process.pid, signal),
  exitOnce({ cells, code }) {
    if (countUp(cells, 0) === 0) process.exit(code);
    return 'done';
  },
  exitLater: ({ code }) => void setImmediate(() => process.exit(code)),
  throwOutside() {
    setImmediate(() => {
      throw new TypeError('outside of the task');
    });
    return never();
  },
  rejectOutside() {
    Promise.reject(new TypeError('nobody caught it'));
    return never();
  },
  /** Allocates more and more memory, without ever returning to the event loop. */
  outgrow({ by }) {
    const map = new Map();
    const list = [];
    for (let n = 0; ; n++) {
      if (by === 'a map') map.set(n, n / 2);
      else list.push({ n });
    }
  },
  /** Makes garbage for a while. */
  litter({ ms }) {
    for (const end = performance.now() + ms; performance.now() < end;) new Array(100_000).fill(0.5);
    return 'done';
  },
  // Buffers
  invert({ bytes }) {
    for (let i = 0; i < bytes.length; i++) bytes[i] = 255 - bytes[i];
    return transfer(bytes, [bytes.buffer]);
  },
  giveSmallBuffer() {
    const small = Buffer.from('small');
    return transfer(small, [small.buffer]);
  },
  add: ({ cells }) => void Atomics.add(cells, 0, 1),
  once({ value }) {
    if (once.has(value)) return false;
    once.add(value);
    return true;
  },
};

export default exposeSolver((task, context) => actions[task.do](task, context));
