import { toTransfer, unwrapTransfer, type Wrapped } from '../interop/transfer-descriptor.js';
import { cloneError } from '../serialization/clone-error.js';
import { encodeWith, type Serializer } from '../serialization/serializer.js';
import { ValueWriter } from '../serialization/value-writer.js';
import type { LeaseId } from '../types/task.js';
import type { TransferList } from '../types/transfer-list.js';
import type { Attempt, Outbox, OutboxBuffer, OutboxEnv } from './codec-types.js';
import type { WorkerInit } from './handshake.js';
import {
  END,
  FAILURE,
  HAS_CHILDREN,
  MEMORY,
  NEXT_RESULT,
  PART,
  PROGRESS,
  RESULT,
  TIME,
  TIMED,
} from './outbox-reader.js';
import { ProgressSlotWriter } from './progress-slot.js';
import { OUTBOX_BYTES, OUTBOX_STATE, outboxState, type SharedMemory } from './shared-memory.js';
import type { EncodedError } from './worker-frames.js';

/** Tasks shorter than this, in ms, are timed in groups, because reading the clock would dominate their cost. */
const TINY_MS = 0.01;
const MAX_GROUP = 16;
/** The minimum time between two readings of the memory in use, each of which takes some microseconds. */
const MEMORY_INTERVAL_MS = 100;

/**
 * Buffers a worker's results so that many can be sent in one message. Each value is serialized immediately, so later
 * mutations do not affect it. The buffer is in memory that the main thread can read, so a long task cannot hold back
 * earlier results and a crash cannot lose them.
 */
export class BufferedOutbox implements Outbox, OutboxBuffer {
  readonly buffer: OutboxBuffer = this;
  private messages = 0;
  /** The lease after that of the last outcome in this message. */
  private nextLease = -1;
  /** The current group of results that are timed together: its size, its start time and its maximum size. */
  private untimed = 0;
  private untimedSince = 0;
  private group = 1;
  /** Number of bytes that are visible to the main thread. */
  private published = 0;
  private memoryReadAt = Number.NEGATIVE_INFINITY;
  isWriting = false;
  followsOutput = false;
  private readonly writer: ValueWriter;
  private readonly shared: SharedMemory | undefined;
  private readonly progressSlot: ProgressSlotWriter | undefined;
  private readonly init: WorkerInit;
  private readonly serializer: Serializer | undefined;
  private readonly env: OutboxEnv;

  constructor(init: WorkerInit, env: OutboxEnv, shared: SharedMemory | undefined, serializer?: Serializer) {
    this.serializer = serializer;
    this.init = init;
    this.env = env;
    this.shared = shared;
    this.writer = new ValueWriter(init, shared?.outbox ?? new Uint8Array(OUTBOX_BYTES), 'result');
    this.progressSlot = shared && new ProgressSlotWriter(shared);
  }

  result(task: Attempt, result: unknown, isConsecutive: boolean): number {
    const wrapped = typeof result === 'object' ? unwrapTransfer(result) : undefined;
    const value = wrapped ? wrapped.value : result;
    try {
      const transferred = this.write(value, wrapped);
      const isPlain = isConsecutive && !task.timed && !task.children && task.lease === this.nextLease;
      if (!isPlain || this.untimed + 1 >= this.group) return this.outcome(RESULT, task, transferred);
      this.writer.byte(NEXT_RESULT);
      this.nextLease++;
      if (this.untimed++ === 0) this.untimedSince = task.startedAt;
      return this.flushIfDue(transferred) ?? task.startedAt;
    } catch (thrown) {
      throw cloneError('result', value, thrown);
    }
  }

  end(task: Attempt): number {
    this.writer.write(undefined);
    return this.outcome(END, task);
  }

  failure(task: Attempt, error: EncodedError): number {
    this.writer.write(error, undefined, false);
    return this.outcome(FAILURE, task);
  }

  part(lease: LeaseId, index: number, result: unknown): void {
    const { writer } = this;
    const wrapped = unwrapTransfer(result);
    const value = wrapped ? wrapped.value : result;
    try {
      const transferred = this.write(value, wrapped);
      writer.byte(PART);
      writer.number(lease);
      writer.number(index);
      // Without shared memory, the main thread could not collect the result while the task keeps the worker busy.
      if (this.shared) this.flushIfDue(transferred);
      else this.send(transferred);
    } catch (thrown) {
      throw cloneError(`result ${index}`, value, thrown);
    }
  }

  progress(lease: LeaseId, value: unknown, version = 0): void {
    if (this.isWriting) return;
    this.writer.write(value);
    this.writer.byte(PROGRESS);
    this.writer.number(lease);
    this.writer.number(version);
    this.progressSlot?.clear(lease);
    this.send();
  }

  deferProgress(lease: LeaseId, value: unknown): number {
    return this.progressSlot?.write(lease, value, this.messages) ?? 0;
  }

  publish(): void {
    const { shared, published } = this;
    const { length } = this.writer;
    if (!shared || length === published) return;
    shared.publish(published, outboxState(this.messages, length));
    this.published = length;
  }

  flush(transferred?: TransferList): number {
    this.send(transferred);
    return this.env.now();
  }

  send(transferred?: TransferList): void {
    const { writer, env } = this;
    if (writer.length > 0 && !this.isWriting) {
      if (this.untimed > 0) {
        const runTime = env.now() - this.untimedSince;
        writer.write(runTime);
        writer.byte(TIME);
        this.timed(runTime, this.untimed);
      }
      if (this.init.reportsMemory) this.writeMemoryUse();
      this.nextLease = -1;
      env.post(writer.takeMessage(), transferred);
      this.published = 0;
      this.followsOutput = false;
      this.shared?.store(OUTBOX_STATE, outboxState(++this.messages, 0));
    }
    this.init.leaseFile?.save();
  }

  private writeMemoryUse(): void {
    const time = this.env.now();
    if (time - this.memoryReadAt < MEMORY_INTERVAL_MS) return;
    this.memoryReadAt = time;
    this.writer.write(this.env.memory());
    this.writer.byte(MEMORY);
  }

  /** Starts an entry with a result. Returns the objects to transfer with it. */
  private write(value: unknown, wrapped: Wrapped | undefined): TransferList | undefined {
    const transferred = wrapped && !this.init.remote ? toTransfer(wrapped.list) : undefined;
    // Send this result in a separate message, because a failed transfer is detected only when the message is posted.
    if (transferred) this.flush();
    this.isWriting = true;
    try {
      this.writer.write(wrapped?.isEncoded ? value : encodeWith(this.serializer, value), transferred);
    } finally {
      this.isWriting = false;
    }
    return transferred;
  }

  private outcome(kind: number, task: Attempt, transferred?: TransferList): number {
    const { writer } = this;
    const { lease } = task;
    const children = kind === FAILURE ? undefined : task.children;
    const time = this.env.now();
    const runTime = time - task.startedAt;
    this.timed(runTime, this.untimed + 1);
    this.nextLease = lease + 1;
    writer.byte(kind | (task.timed ? TIMED : 0) | (children ? HAS_CHILDREN : 0));
    writer.number(lease);
    writer.number(runTime);
    // Child tasks are already snapshots, so they share no objects.
    if (children) writer.write(children, undefined, false);
    return this.flushIfDue(transferred) ?? time;
  }

  private timed(runTime: number, count: number): void {
    this.group = runTime < TINY_MS * count ? Math.min(MAX_GROUP, 2 * this.group) : 1;
    this.untimed = 0;
  }

  /**
   * Flushes entries that the main thread cannot read from shared memory: those that have outgrown it, and those with
   * natives (values left to structured clone), which have not been copied yet.
   */
  private flushIfDue(transferred: TransferList | undefined): number | undefined {
    const isDue =
      transferred !== undefined || this.followsOutput || this.writer.hasNatives || !this.writer.usesInitialBuffer;
    return isDue ? this.flush(transferred) : undefined;
  }
}
