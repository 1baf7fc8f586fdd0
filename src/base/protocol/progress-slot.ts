// A throttled progress report waits for a timer, which cannot fire while its task computes. So the worker also keeps
// the latest one in shared memory, and the main thread delivers it from there once it has stopped changing.

import { ValueReader } from '../serialization/value-reader.js';
import { ValueWriter } from '../serialization/value-writer.js';
import type { LeaseId } from '../types/task.js';
import { PROGRESS_BYTES, type SharedMemory } from './shared-memory.js';
import type { ProgressFrame } from './worker-frames.js';

/** The main thread polls every 10 ms, so this keeps reports as far apart as the throttle does. */
const STABLE_POLLS = 5;
const MAX_VERSION = 2 ** 30;

export class ProgressSlotWriter {
  private version = 0;
  /** The task whose report is in the slot. */
  private lease: LeaseId | undefined;
  private readonly shared: SharedMemory;
  private readonly writer: ValueWriter;
  private readonly bytes = new Uint8Array(PROGRESS_BYTES);

  constructor(shared: SharedMemory) {
    this.shared = shared;
    this.writer = new ValueWriter({}, this.bytes);
  }

  /**
   * Replaces the report in the slot. Returns its version, or 0 if it does not fit.
   *
   * @param messages - the number of messages sent so far, which the report must not overtake
   */
  write(lease: LeaseId, value: unknown, messages: number): number {
    const { writer } = this;
    writer.number(messages);
    writer.number(lease);
    writer.write(value);
    const length = writer.usesInitialBuffer && !writer.hasNatives ? writer.length : 0;
    writer.reset();
    if (length === 0) return 0;
    this.lease = lease;
    this.version = (this.version % MAX_VERSION) + 1;
    this.shared.writeProgress(this.version, this.bytes.subarray(0, length));
    return this.version;
  }

  /** Call this before a report of the task is sent in a message. */
  clear(lease: LeaseId): void {
    if (lease !== this.lease) return;
    this.lease = undefined;
    this.shared.writeProgress(0, new Uint8Array());
  }
}

export class ProgressSlotReader {
  private version = 0;
  private polls = 0;
  /** The version last delivered for each task, which may still arrive in a message. */
  private readonly delivered = new Map<LeaseId, number>();

  /** @param messages - the number of messages received so far */
  poll(shared: SharedMemory, messages: number): ProgressFrame[] {
    const version = shared.progressVersion();
    this.polls = version === this.version ? this.polls + 1 : 0;
    this.version = version;
    if (version === 0 || this.polls < STABLE_POLLS) return [];
    const reader = new ValueReader(shared.progress.slice());
    if (shared.progressVersion() !== version || reader.number() > messages) return [];
    const lease = reader.number();
    if (this.delivered.get(lease) === version) return [];
    this.delivered.set(lease, version);
    return [{ type: 'progress', lease, value: reader.read() }];
  }

  /** Notes a report that came in a message. Returns false if `poll` has already delivered it. */
  receive(lease: LeaseId, version: number): boolean {
    const isNew = this.delivered.get(lease) !== version;
    this.delivered.delete(lease);
    return isNew;
  }
}
