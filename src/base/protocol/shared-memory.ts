// The layout of the memory that a worker shares with the main thread for revocations, its outbox and its progress.

/** 32-bit cells that a worker shares with the main thread. */
export interface SharedCells {
  /** Reads a cell that the other side writes. The other side sees all earlier stores from now on. */
  load(cell: number): number;
  store(cell: number, value: number): void;
}

/**
 * Memory that a worker shares with the main thread, in addition to its `LeaseBlock`: 32-bit cells, and the outbox,
 * which buffers its results. It stays usable while the worker's event loop is blocked, and after the worker has exited.
 */
export interface SharedMemory extends SharedCells {
  /** Where the worker writes its outbox. */
  readonly outbox: Uint8Array;
  /** Makes the outbox bytes starting at `from`, and the new state, visible to the main thread. */
  publish(from: number, state: number): void;
  /** Copies the first bytes of the outbox. */
  copyOutbox(length: number): Uint8Array;
  /** The latest throttled progress report. A copy is valid if `progressVersion` is the same before and after. */
  readonly progress: Uint8Array;
  /** Returns `NO_REPORT` if there is none. */
  progressVersion(): number;
  writeProgress(version: number, bytes: Uint8Array): void;
}

/** Written by the worker: the lease after the one that it has reserved last. */
export const RESERVED = 0;
/** Written by the worker: the number of revocations that it has read. */
export const REVOCATIONS_READ = 1;
/** Written by the worker: see `outboxState`. */
export const OUTBOX_STATE = 2;
/**
 * Written by the main thread, as are all later cells: the number of revocations. A ring buffer with two cells per
 * revocation follows.
 */
export const REVOCATIONS = 3;
export const MAX_REVOCATIONS = 256;

export const SHARED_CELLS: number = REVOCATIONS + 1 + 2 * MAX_REVOCATIONS;
export const OUTBOX_BYTES = 0xffff;
/** With its version, a progress report fills at most one page of a lease file. */
export const PROGRESS_BYTES = 4092;
/** The version of the progress report while there is none, or while it is being replaced. */
export const NO_REPORT = 0;
/** Threads keep the version in one more cell. */
const PROGRESS_VERSION = SHARED_CELLS;

export class ThreadCells implements SharedCells {
  protected readonly cells: Int32Array;

  constructor(buffer: SharedArrayBuffer) {
    this.cells = new Int32Array(buffer, 0, SHARED_CELLS + 1);
  }

  load(cell: number): number {
    return Atomics.load(this.cells, cell);
  }

  store(cell: number, value: number): void {
    Atomics.store(this.cells, cell, value);
  }
}

/** The memory that two threads share. */
export class ThreadMemory extends ThreadCells implements SharedMemory {
  readonly outbox: Uint8Array;
  readonly progress: Uint8Array;

  constructor(buffer: SharedArrayBuffer) {
    super(buffer);
    this.progress = new Uint8Array(buffer, this.cells.byteLength, PROGRESS_BYTES);
    this.outbox = new Uint8Array(buffer, this.cells.byteLength + PROGRESS_BYTES);
  }

  publish(_from: number, state: number): void {
    // An atomic store is unnecessary, because the main thread reads the bytes only long after it has seen this state.
    this.cells[OUTBOX_STATE] = state;
  }

  copyOutbox(length: number): Uint8Array {
    return this.outbox.slice(0, length);
  }

  progressVersion(): number {
    return this.load(PROGRESS_VERSION);
  }

  writeProgress(version: number, bytes: Uint8Array): void {
    this.store(PROGRESS_VERSION, NO_REPORT);
    this.progress.set(bytes);
    this.store(PROGRESS_VERSION, version);
  }
}

/** Allocates the cells for a thread; undefined if memory cannot be shared. */
export const createCellBuffer = (extraBytes = 0): SharedArrayBuffer | undefined =>
  typeof SharedArrayBuffer === 'undefined' ? undefined : new SharedArrayBuffer(4 * (SHARED_CELLS + 1) + extraBytes);

/** Like `createCellBuffer`, with room for an outbox. */
export const createSharedBuffer = (): SharedArrayBuffer | undefined => createCellBuffer(PROGRESS_BYTES + OUTBOX_BYTES);

/** The number of messages that the outbox has sent, and its length, in one cell, so that they are read together. */
export const outboxState = (messages: number, length: number): number => (messages << 16) | length;
/** The number of messages in an `outboxState`, modulo 2^16. */
export const messagesOf = (state: number): number => state >>> 16;
/** The number of published bytes in an `outboxState`. */
export const lengthOf = (state: number): number => state & OUTBOX_BYTES;
