// A worker that can break: it stays alive, and fails every call at once.
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { threadId } from 'node:worker_threads';
import { exposeSolver, RetryAfterError } from '../../../dist/node/worker.js';

/** `(module (func (export "f") unreachable))` */
const TRAPPING = Buffer.from('0061736d0100000001040160000003020100070501016600000a05010300000b', 'hex');
const trap = new WebAssembly.Instance(new WebAssembly.Module(TRAPPING)).exports.f;
const name = `${process.pid}.${threadId}`;
const cell = new Int32Array(new SharedArrayBuffer(4));

const DEFECTS = {
  plain() {
    throw new Error('broken: for no known reason');
  },
  trap,
  wrappedTrap() {
    try {
      trap();
    } catch (cause) {
      throw new Error('broken: after a trap', { cause });
    }
  },
  listed() {
    throw Object.assign(new Error('broken: with a code'), { code: 'ERR_CORRUPT' });
  },
  asking(context) {
    context.recycleWorker();
    throw new Error('broken: requested recycling');
  },
};

let folder;
let defect;

/** Requests a delay once, then returns whether the retry came too early. A file passes the time to the next worker. */
function isEarly({ id, waitMs }) {
  const file = join(folder, `due-${id}`);
  // This clock is the same in all processes.
  const now = Number(process.hrtime.bigint()) / 1e6;
  if (!existsSync(file)) {
    writeFileSync(file, `${now + waitMs}`);
    throw new RetryAfterError(waitMs);
  }
  const due = Number(readFileSync(file, 'utf8'));
  rmSync(file);
  // Timers are exact to a millisecond or two.
  return now < due - 2;
}

function solve(task, context) {
  if (context.attempt === 1) {
    defect ??= task.defect;
    if (task.exits) process.exit(3);
  }
  if (defect && task.checksHealth) context.recycleWorker();
  DEFECTS[defect]?.(context);
  if (task.isBad) throw new Error('bad input');
  // Like an idle connection that breaks.
  if (task.drops) setTimeout(() => process.exit(4), 5);
  if (task.ms) Atomics.wait(cell, 0, 0, task.ms);
  return { id: task.id, by: name, isEarly: task.waitMs !== undefined && isEarly(task) };
}

export default exposeSolver(solve, {
  setup(data) {
    ({ folder } = data);
    if (existsSync(join(folder, 'outage'))) throw new Error('the database is unavailable');
  },
});
