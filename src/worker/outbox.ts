import type { LeaseId } from '../contract/task.js';
import type { TransferList } from '../contract/transfer-list.js';
import { END, FAILURE, HAS_CHILDREN, MEMORY, PART, PROGRESS, RESULT, TIMED } from '../wire/answer-codec.js';
import { type CloneRoot, cloneError } from '../wire/clone-error.js';
import { encodeError } from '../wire/encode-error.js';
import type { WorkerInit } from '../wire/handshake.js';
import { snapshot, toMove } from '../wire/pack-values.js';
import { OUTBOX_BYTES, OUTBOX_STATE, outboxState, type SharedMemory } from '../wire/shared-memory.js';
import { ValueWriter } from '../wire/value-writer.js';
import type { MemoryUse } from '../wire/worker-frames.js';
import { memoryGauge } from './memory-gauge.js';
import type { RunningTask } from './task-context.js';
import type { ThreadEnv } from './thread-env.js';
import { unwrapTransfer } from './transfer.js';

type Attempt = Pick<RunningTask, 'lease' | 'timed' | 'startedAt' | 'children'>;

/**
 * Holds what tasks have handed over, to send much in one message. Each value is written down at once, so nothing that
 * happens later changes it, and in memory that the link can read, so no long task holds it up and no crash loses it.
 */
export class Outbox {
  private messages = 0;
  /** Number of bytes that the link can see. */
  private published = 0;
  /** A getter of the value that is being written may call back. */
  private isWriting = false;
  private readonly writer: ValueWriter;
  private readonly shared: SharedMemory | undefined;
  private readonly memory: () => MemoryUse | undefined;
  private readonly welcome: WorkerInit;
  private readonly env: Pick<ThreadEnv, 'post' | 'now'>;

  constructor(welcome: WorkerInit, env: Pick<ThreadEnv, 'post' | 'now' | 'memory'>, shared: SharedMemory | undefined) {
    this.welcome = welcome;
    this.env = env;
    this.shared = shared;
    this.writer = new ValueWriter(welcome, shared?.outbox ?? new Uint8Array(OUTBOX_BYTES));
    this.memory = memoryGauge(welcome.reportsMemory, env);
  }

  /** Adds the result of a task, or its failure if that cannot be cloned. Like the next two, it returns the time. */
  result(task: Attempt, result: unknown): number {
    try {
      if (typeof result === 'object')
        return this.movable('result', result, (moved) => this.outcome(RESULT, task, moved));
      this.write('result', result);
      return this.outcome(RESULT, task);
    } catch (error) {
      return this.failure(task, error);
    }
  }

  /** Adds the successful end of a task that has already given all its results. */
  end(task: Attempt): number {
    this.writer.write(undefined);
    return this.outcome(END, task);
  }

  failure(task: Attempt, error: unknown): number {
    const { remote } = this.welcome;
    // What it keeps has passed these rules. A thrown value that a clone changes is better than none.
    const encoded = encodeError(error, (value) => snapshot('error', value, { remote }));
    this.writer.write(encoded, undefined, false);
    return this.outcome(FAILURE, task);
  }

  /**
   * Adds one of several results.
   *
   * @throws DOMException: `DataCloneError`, if it cannot be cloned.
   */
  part(lease: LeaseId, index: number, result: unknown): void {
    this.movable(`result ${index}`, result, (moved) => {
      this.writer.byte(PART);
      this.writer.number(lease);
      this.writer.number(index);
      this.flushIfDue(moved);
    });
  }

  /** Sends a snapshot of what a task has reported, after all that waits. */
  progress(lease: LeaseId, value: unknown): void {
    if (this.isWriting) return;
    this.writer.write(value);
    this.writer.byte(PROGRESS);
    this.writer.number(lease);
    this.flush();
  }

  /** Lets the link see what waits. Call this before code of the user runs. A lease file must be saved afterwards. */
  publish(): void {
    const { shared, published } = this;
    const { length } = this.writer;
    if (!shared || length === published) return;
    shared.publish(published, length);
    this.published = length;
    shared.store(OUTBOX_STATE, outboxState(this.messages, length));
  }

  /** Sends what waits. Returns the time. */
  flush(moved?: TransferList): number {
    const { writer, env } = this;
    if (writer.length > 0 && !this.isWriting) {
      const memory = this.memory();
      if (memory) {
        writer.write(memory);
        writer.byte(MEMORY);
      }
      env.post(writer.take(), moved);
      this.published = 0;
      this.shared?.store(OUTBOX_STATE, outboxState(++this.messages, 0));
    }
    this.welcome.leaseFile?.save();
    return env.now();
  }

  /** Writes a result that may be wrapped by `transfer`, and lets `finish` write the rest of its entry. */
  private movable<R>(root: CloneRoot, result: unknown, finish: (moved: TransferList | undefined) => R): R {
    const wrapped = unwrapTransfer(result);
    const value = wrapped ? wrapped.value : result;
    const moved = wrapped && !this.welcome.remote ? toMove(wrapped.list) : undefined;
    // It travels alone, because only the attempt to send it shows whether it can be moved.
    if (moved) this.flush();
    this.write(root, value, moved);
    try {
      return finish(moved);
    } catch (thrown) {
      throw cloneError(root, value, thrown);
    }
  }

  private write(root: CloneRoot, value: unknown, moved?: TransferList): void {
    this.isWriting = true;
    try {
      this.writer.write(value, moved);
    } catch (thrown) {
      throw cloneError(root, value, thrown);
    } finally {
      this.isWriting = false;
    }
  }

  private outcome(kind: number, task: Attempt, moved?: TransferList): number {
    const { writer } = this;
    const children = kind === FAILURE ? undefined : task.children;
    const time = this.env.now();
    writer.byte(kind | (task.timed ? TIMED : 0) | (children ? HAS_CHILDREN : 0));
    writer.number(task.lease);
    writer.number(time - task.startedAt);
    if (children) {
      writer.size(children.length);
      for (const child of children) writer.write(child);
    }
    return this.flushIfDue(moved) ?? time;
  }

  /** Natives are not copied yet, and the link sees neither them nor what has outgrown the shared memory. */
  private flushIfDue(moved: TransferList | undefined): number | undefined {
    const isDue = moved !== undefined || this.writer.hasNatives || !this.writer.isAtHome;
    return isDue ? this.flush(moved) : undefined;
  }
}
