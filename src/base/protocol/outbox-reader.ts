import type { ReaderCache } from '../serialization/reader-cache.js';
import type { PackedMessage } from '../serialization/value-format.js';
import { ValueReader } from '../serialization/value-reader.js';
import type { LeaseId } from '../types/task.js';
import { ProgressSlotReader } from './progress-slot.js';
import { OUTBOX_BYTES, OUTBOX_STATE, outboxState, type SharedMemory } from './shared-memory.js';
import type { MemoryUse, OutcomesFrame, PartsRun, UpFrame } from './worker-frames.js';

/**
 * The outbox is a worker's buffer of outgoing results. Each entry holds a value, its kind, and its lease (the id of the
 * task's assignment to the worker). An outcome is followed by its running time and, with `HAS_CHILDREN`, its child
 * tasks. A streamed result is followed by its index, and a progress report by its version.
 */
export const RESULT = 0;
export const FAILURE = 1;
/** The end of a task that has streamed its results. */
export const END = 2;
export const PART = 3;
export const PROGRESS = 4;
/** The remaining kinds hold only a value. This one is a result whose lease follows that of the previous outcome. */
export const NEXT_RESULT = 5;
/** The running time of the preceding `NEXT_RESULT` entries. */
export const TIME = 6;
export const MEMORY = 7;
const KIND = 7;
export const TIMED = 8;
export const HAS_CHILDREN = 16;

/**
 * The main-thread end of an outbox. It turns entries into frames, each entry once, whether it came in a message or was
 * read from shared memory earlier.
 */
export class BinaryOutboxReader {
  private messages = 0;
  /** The reader that has already read the start of the next message from shared memory. */
  private ahead: ValueReader | undefined;
  /** Entries that have been read but not yet returned. */
  private held: FrameBuilder | undefined;
  /** The state of the outbox at the last two polls. */
  private lastState = 0;
  private olderState = 0;
  private lease = 0;
  private readonly progressSlot = new ProgressSlotReader();
  private readonly cache: ReaderCache | undefined;

  constructor(cache?: ReaderCache) {
    this.cache = cache;
  }

  /**
   * @param hasMore - another message follows at once. Their entries are then returned together: a result with a large
   *   buffer is sent in a separate message, but the pool need not dispatch after each.
   */
  receive(message: PackedMessage, hasMore = false): UpFrame[] {
    const reader = this.readerOf(message);
    this.ahead = undefined;
    this.messages++;
    return this.readFrames(reader, hasMore);
  }

  /**
   * Reads unsent entries from shared memory. Unless the worker `isGone`, it returns only entries that an earlier call
   * has seen. If the worker is still adding entries, it waits for one more call, because they are about to be sent
   * anyway.
   */
  collect(shared: SharedMemory, isGone: boolean): UpFrame[] {
    return [...this.collectOutbox(shared, isGone), ...this.progressSlot.poll(shared, this.messages)];
  }

  private collectOutbox(shared: SharedMemory, isGone: boolean): UpFrame[] {
    const now = shared.load(OUTBOX_STATE);
    const state = isGone || now === this.lastState ? now : this.olderState;
    this.olderState = this.lastState;
    this.lastState = now;
    const length = state & OUTBOX_BYTES;
    // A different message count means that a message is in transit.
    if (state !== outboxState(this.messages, length) || length <= (this.ahead?.position ?? 0)) return [];
    const bytes = shared.copyOutbox(length);
    // The worker writes over these bytes only after it has raised the count, as in a sequence lock.
    if (shared.load(OUTBOX_STATE) >> 16 !== state >> 16) return [];
    this.ahead = this.readerOf(bytes);
    return this.readFrames(this.ahead);
  }

  private readerOf(message: PackedMessage): ValueReader {
    this.ahead?.extend(message);
    return this.ahead ?? new ValueReader(message, this.cache);
  }

  private readFrames(reader: ValueReader, hasMore = false): UpFrame[] {
    const frames = this.held ?? new FrameBuilder();
    while (!reader.isAtEnd) {
      const start = reader.bytesRead;
      const value = reader.read();
      const bytes = reader.bytesRead - start;
      const flags = reader.byte();
      const kind = flags & KIND;
      if (kind === NEXT_RESULT) frames.nextResult(++this.lease, value, bytes);
      else if (kind === TIME) frames.addTime(value as number);
      else if (kind === MEMORY) frames.memory = value as MemoryUse;
      else if (kind === PROGRESS) {
        const lease = reader.number();
        if (this.progressSlot.receive(lease, reader.number())) frames.progress(lease, value);
      } else if (kind === PART) frames.part(reader.number(), reader.number(), value, bytes);
      else {
        this.lease = reader.number();
        frames.outcome(flags, this.lease, reader.number(), value, bytes);
        if (flags & HAS_CHILDREN) frames.children(reader.read() as unknown[]);
      }
    }
    this.held = hasMore ? frames : undefined;
    return hasMore ? [] : frames.finish();
  }
}

type Outcomes = { -readonly [K in keyof OutcomesFrame]: OutcomesFrame[K] };

/** Merges entries into as few frames as possible without changing the order that a consumer observes. */
class FrameBuilder {
  memory: MemoryUse | undefined;
  private readonly frames: UpFrame[] = [];
  private runs: PartsRun[] | undefined;
  private partBytes = 0;
  private outcomes: Outcomes | undefined;

  outcome(flags: number, lease: LeaseId, runTime: number, value: unknown, bytes: number): void {
    this.outcomes ??= noOutcomes(lease);
    const frame = this.outcomes;
    const { leases, values } = frame;
    const at = values.length;
    if (typeof leases !== 'number') leases.push(lease);
    else if (lease !== leases + at) frame.leases = [...rowOf(leases, at), lease];
    values.push(value);
    frame.bytes += bytes;
    // If one task is timed, the frame needs a time for each. Earlier tasks get their mean.
    if (flags & TIMED) frame.times ??= new Array<number>(at).fill(frame.runTime / at);
    frame.times?.push(runTime);
    frame.runTime += runTime;
    if ((flags & KIND) === FAILURE) frame.failed = added(frame.failed, at);
    else if ((flags & KIND) === END) frame.ended = added(frame.ended, at);
  }

  /** Adds a result whose lease follows that of the previous outcome. */
  nextResult(lease: LeaseId, value: unknown, bytes: number): void {
    const frame = this.outcomes;
    if (typeof frame?.leases !== 'number' || frame.times) return this.outcome(RESULT, lease, 0, value, bytes);
    frame.values.push(value);
    frame.bytes += bytes;
  }

  addTime(runTime: number): void {
    const frame = this.outcomes;
    if (frame) frame.runTime += runTime;
    if (frame?.times) frame.times.push((frame.times.pop() as number) + runTime);
  }

  /** Adds the child tasks of the last outcome. */
  children(tasks: unknown[]): void {
    const frame = this.outcomes as Outcomes;
    frame.children = added(frame.children, [frame.values.length - 1, tasks]);
  }

  part(lease: LeaseId, index: number, value: unknown, bytes: number): void {
    // It may overtake the ends of other tasks, which no consumer sees.
    if (this.outcomes && this.outcomes.values.length !== this.outcomes.ended?.length) this.finish();
    this.partBytes += bytes;
    const last = this.runs?.at(-1);
    if (last?.[0] === lease) last[2].push(value);
    else this.runs = added(this.runs, [lease, index, [value]]);
  }

  progress(lease: LeaseId, value: unknown): void {
    this.finish().push({ type: 'progress', lease, value });
  }

  finish(): UpFrame[] {
    const { frames, runs, outcomes } = this;
    if (runs) frames.push({ type: 'parts', runs, bytes: this.partBytes });
    if (outcomes) {
      outcomes.memory = this.memory;
      frames.push(outcomes);
    }
    this.runs = this.outcomes = undefined;
    this.partBytes = 0;
    return frames;
  }
}

const noOutcomes = (first: LeaseId): Outcomes => ({
  type: 'outcomes',
  leases: first,
  values: [],
  bytes: 0,
  failed: undefined,
  ended: undefined,
  children: undefined,
  runTime: 0,
  times: undefined,
  memory: undefined,
});

const rowOf = (first: LeaseId, length: number): LeaseId[] => Array.from({ length }, (_, at) => first + at);

function added<V>(list: V[] | undefined, value: V): V[] {
  list?.push(value);
  return list ?? [value];
}
