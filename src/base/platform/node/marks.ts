// The marks by which a thread or a process knows, before any message can be sent, that a pool started it. Both sides
// import this module.

import { getEnvironmentData, isMainThread, threadId } from 'node:worker_threads';

/** The key in the environment data under which a new thread finds its mark. */
export const THREAD_MARK = 'rearguard';

/**
 * Shared memory with the id of a thread that a pool started; 0 until the id is known. Threads started by that thread
 * inherit the mark, but the id does not match theirs.
 */
export type ThreadMark = Int32Array;

/** A number in shared memory, such as a mark. A thread can wait for it to change from 0. */
export const newSharedCell = (): Int32Array => new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));

/** Writes `value` into a shared cell, and wakes the thread that waits for it. */
export function fillCell(cell: Int32Array, value: number): void {
  Atomics.store(cell, 0, value);
  Atomics.notify(cell, 0);
}

/** The name of the symbol with which the preload marks a worker process. */
export const PROCESS_MARK = 'rearguard.worker';

/** The object that the preload script stores on `process` under `PROCESS_MARK`. */
export interface ProcessMark {
  /** Whether the worker file is also the entry point of the parent process. */
  readonly isProgram: boolean;
  /** See `startupChain`. */
  readonly ancestors: readonly string[];
  /** Records that the parent has exited, so this process must kill its own subprocesses. */
  orphaned(): void;
  /** Removes the preload's error listener, because the worker runtime reports errors from now on. */
  endReportsAtLoad(): void;
}

/** Undefined unless a pool started this process as a worker. */
export const workerProcess = (): ProcessMark | undefined => Reflect.get(process, Symbol.for(PROCESS_MARK));

/** Whether a pool started this thread or process. In others, the library touches neither the port nor the listeners. */
export const isPoolWorker = (): boolean => (isMainThread ? workerProcess() !== undefined : hasOwnMark());

/** `process` has this property once a worker has received a task or a broadcast, or a scheduler has begun. */
export const HAS_WORK: symbol = /* @__PURE__ */ Symbol.for('rearguard.begun');

/** The key of a thread's ancestors in its environment data: see `startupChain`. A process has them in its mark. */
export const ANCESTORS = 'rearguard.ancestors';

/** The event of `process` with which a worker process notes that it has forwarded output. */
export const OUTPUT_SENT = 'rearguard:output';

/**
 * Maximum time that a new thread waits for its id to be written into its mark. It is longer than a thread takes to
 * start.
 */
const MAX_WAIT_MS = 5_000;

/** Whether this thread finds a mark with its own id. */
function hasOwnMark(): boolean {
  const found = getEnvironmentData(THREAD_MARK);
  if (!(found instanceof Int32Array)) return false;
  // The new thread may get here before its parent has written the id.
  Atomics.wait(found, 0, 0, MAX_WAIT_MS);
  return found[0] === threadId;
}
