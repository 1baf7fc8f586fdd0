// Processes cannot share memory, so a pool and a worker process share a temporary file. It tells the pool which tasks
// were running when the worker crashed, and tells a busy worker of aborts and credit.
//
// Each side keeps a copy of the file in memory, and reads or writes ranges of it at the same offsets. Each area has
// only one writer, so neither side overwrites the changes of the other. In the order of the file:
//
//   Area                       Writer   Content
//   version, progress          worker   the latest progress report
//   marked                     pool     a second lease block, for the marks that abort a task or give it credit
//   block                      worker   the lease block, which lists the running tasks (base/protocol/leases.ts)
//   cells before REVOCATIONS   worker   which tasks it has reserved, and the state of its outbox
//   other cells                pool     the tasks that it has revoked (base/protocol/shared-memory.ts)
//   outbox                     worker   the results that it has not sent yet
//
// `block` and the worker's cells change before each task. They are adjacent, so that one write saves both.

import { closeSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { describeThrown } from '../../utils/describe.js';
import {
  CELLS,
  type LeaseBlock,
  type LeaseFile,
  lengthOfBlock,
  type RunningLease,
  runningLeases,
} from '../protocol/leases.js';
import {
  OUTBOX_BYTES,
  OUTBOX_STATE,
  PROGRESS_BYTES,
  REVOCATIONS,
  SHARED_CELLS,
  type SharedMemory,
} from '../protocol/shared-memory.js';

/** Minimum interval between reads of the pool's abort and credit marks, in ms. A read takes about a microsecond. */
const POLL_INTERVAL_MS = 0.05;

/** One side's copy of the lease file. See `SharedMemory` for the public methods. */
class FileCopy {
  readonly block: LeaseBlock;
  readonly outbox: Uint8Array;
  readonly progress: Uint8Array;
  private readonly version: Int32Array;
  protected readonly marked: LeaseBlock;
  protected readonly cells: Int32Array;
  protected readonly bytes: Uint8Array;
  /** The byte offset at which the worker's cells end and the pool's begin. */
  protected readonly endOfWorkerCells: number;
  /** While the file is not open, this is -1, and only the copy is used. */
  protected fd = -1;

  constructor(slots: number) {
    // The views follow the table above. `length` counts cells; each cell, like the version, takes 4 bytes.
    const length = lengthOfBlock(slots);
    const start = 4 + PROGRESS_BYTES;
    const buffer = new ArrayBuffer(start + 4 * (2 * length + SHARED_CELLS) + OUTBOX_BYTES);
    this.bytes = new Uint8Array(buffer);
    this.version = new Int32Array(buffer, 0, 1);
    this.progress = new Uint8Array(buffer, 4, PROGRESS_BYTES);
    this.marked = new Int32Array(buffer, start, length);
    this.block = new Int32Array(buffer, start + 4 * length, length);
    this.cells = new Int32Array(buffer, start + 8 * length, SHARED_CELLS);
    this.outbox = new Uint8Array(buffer, buffer.byteLength - OUTBOX_BYTES);
    this.endOfWorkerCells = this.cells.byteOffset + 4 * REVOCATIONS;
  }

  copyOutbox(length: number): Uint8Array {
    this.read(this.outbox.byteOffset, length);
    return this.outbox.slice(0, length);
  }

  publish(from: number, state: number): void {
    // As a mask, `OUTBOX_BYTES` takes the length of the outbox from `state`, which reaches the file at the next `save`.
    this.write(this.outbox.byteOffset + from, (state & OUTBOX_BYTES) - from);
    this.cells[OUTBOX_STATE] = state;
  }

  progressVersion(): number {
    this.read(0, 4 + PROGRESS_BYTES);
    return this.version[0] as number;
  }

  writeProgress(version: number, bytes: Uint8Array): void {
    this.version[0] = version;
    this.progress.set(bytes);
    this.write(0, 4 + bytes.length);
  }

  load(cell: number): number {
    this.read(this.cells.byteOffset + 4 * cell, 4);
    return this.cells[cell] as number;
  }

  protected read(at: number, length: number): void {
    if (this.fd >= 0) readSync(this.fd, this.bytes, at, length, at);
  }

  /** Reads the whole of one view from the file. */
  protected refresh(view: ArrayBufferView): void {
    this.read(view.byteOffset, view.byteLength);
  }

  protected write(at: number, length: number): void {
    if (this.fd >= 0) writeSync(this.fd, this.bytes, at, length, at);
  }
}

/** The worker's side of a lease file. */
export class WorkerLeaseFile extends FileCopy implements LeaseFile {
  private polledAt = -Infinity;

  constructor(fd: number, slots: number) {
    super(slots);
    this.fd = fd;
  }

  override load(cell: number): number {
    // `SharedCells.load` promises that the pool sees all earlier stores, but `store` changes only the copy.
    this.save();
    return super.load(cell);
  }

  store(cell: number, value: number): void {
    this.cells[cell] = value;
  }

  save(): void {
    this.write(this.block.byteOffset, this.endOfWorkerCells - this.block.byteOffset);
  }

  /** Returns the pool's abort and credit marks. A task may ask in a tight loop, so reads of the file are throttled. */
  controlBlock(): LeaseBlock {
    const now = performance.now();
    if (now - this.polledAt >= POLL_INTERVAL_MS) {
      this.polledAt = now;
      this.refresh(this.marked);
    }
    return this.marked;
  }
}

/** The pool's side of a lease file. It outlives the worker. */
export class PoolLeaseFile extends FileCopy implements SharedMemory {
  get isOpen(): boolean {
    return this.fd >= 0;
  }

  /** Creates the file. Returns its descriptor, for the worker. */
  open(): number {
    this.fd = openUnnamedFile(new Uint8Array(this.bytes.length));
    return this.fd;
  }

  store(cell: number, value: number): void {
    this.cells[cell] = value;
    this.write(this.cells.byteOffset + 4 * cell, 4);
  }

  running(): RunningLease[] {
    this.refresh(this.block);
    return runningLeases(this.block) as RunningLease[];
  }

  /** Lets `write` set abort or credit marks for the running tasks, and saves the marks for the worker. */
  mark(write: (block: LeaseBlock) => void): void {
    const { marked, block } = this;
    this.refresh(block);
    // `write` finds a task by its tag, the first cell of each slot, so copy the current tags from the worker's block.
    for (let at = 0; at < block.length; at += CELLS) marked[at] = block[at] as number;
    write(marked);
    this.write(marked.byteOffset, marked.byteLength);
  }

  /** Reads the file a last time and closes it. The in-memory copy remains readable. */
  close(): void {
    this.read(0, this.bytes.length);
    closeSync(this.fd);
    this.fd = -1;
  }
}

/** An in-memory file system, available only on Linux. */
const IN_MEMORY = '/dev/shm';

/**
 * Creates an unlinked temporary file with the given content. It disappears when its last descriptor is closed, even
 * after a crash.
 */
export function openUnnamedFile(content: Uint8Array): number {
  let lastError: unknown;
  // Prefer memory to a disk. If that folder is missing, read-only or full, try the system's temporary folder.
  for (const folder of [IN_MEMORY, tmpdir()]) {
    const path = join(folder, `rearguard-${process.getBuiltinModule('node:crypto').randomUUID()}`);
    try {
      // Create a new file for reading and writing, which only this user can open.
      const fd = openSync(path, 'wx+', 0o600);
      rmSync(path, { force: true });
      try {
        // The file system may be full, which only a write reveals.
        let written = 0;
        // With an explicit position, the offset of the descriptor stays at the start for its reader.
        while (written < content.length) written += writeSync(fd, content, written, content.length - written, written);
        return fd;
      } catch (error) {
        closeSync(fd);
        throw error;
      }
    } catch (error) {
      lastError = error;
    }
  }
  throw new Error(
    `a worker process needs a temporary file (${describeThrown(lastError)}): make the temporary folder writable, or ` +
      'free some space in it',
    { cause: lastError },
  );
}
