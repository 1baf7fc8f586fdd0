/** The key in the environment data under which a new thread finds its mark. */
export const MARK = 'rearguard';

/** `process` has this property in a worker whose file is loaded, and which its pool has connected. */
export const HAS_STARTED: symbol = /* @__PURE__ */ Symbol.for('rearguard.begun');

/**
 * Maximum time that a new thread waits for its id to be written into its mark. It is longer than a thread takes to
 * start.
 */
const MAX_WAIT_MS = 5_000;

/** Shared memory with the id of a thread that a pool started; 0 until the id is known. Threads started by that thread inherit the mark, but the id does not match theirs. */
export type ThreadMark = Int32Array;

export const newMark = (): ThreadMark => new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));

/** Writes the thread id into a mark and wakes the thread that waits for it. */
export function sign(mark: ThreadMark, threadId: number): void {
  Atomics.store(mark, 0, threadId);
  Atomics.notify(mark, 0);
}

/** Whether the mark that a thread found shows that a pool started it. */
export function isStartedByPool(found: unknown, threadId: number): boolean {
  if (!(found instanceof Int32Array)) return false;
  // The new thread may get here before its parent has written the id.
  Atomics.wait(found, 0, 0, MAX_WAIT_MS);
  return found[0] === threadId;
}
