import { sizeOf } from '#codec';
import { ArrayQueue } from '../../base/collections/array-queue.js';
import { type ObservableReceiver, subscribeTo, type Teardown } from '../../base/interop/observable-like.js';
import { unwrapTransfer } from '../../base/interop/transfer-descriptor.js';
import { creditOf } from '../lease-state-writer.js';
import type { RunningTask } from '../task-context.js';
import { discardResult, snapshotResult } from '../transfer.js';
import { ResultEmitter } from './result-emitter.js';
import { forwardClosed, withoutBuffering } from './synchronous-sources.js';

const MIB = 2 ** 20;
/** Results of up to this total size are sent ahead of their credit. */
const MAX_OVERDRAFT_BYTES = 16 * MIB;
/** The task fails if the results without credit, sent or buffered, reach this size. */
const MAX_UNCREDITED_BYTES = 256 * MIB;
/** The memory that a queue needs for each result. */
const ENTRY_BYTES = 32;
/** The number of teardowns from which closed subscriptions are removed. */
const SWEEP_AT = 64;

const bytesOf = (result: unknown): number => sizeOf((unwrapTransfer(result) ?? { value: result }).value) + ENTRY_BYTES;

/**
 * Streams the values of an Observable, which cannot be paused.
 *
 * A value that stayed in the worker would wait for any synchronous computation that follows it, so values are sent even
 * without credit. Only beyond this overdraft are they buffered. The task does not end until all its results have credit,
 * so a slow consumer still keeps the worker from starting the next task.
 */
export class ObservableEmitter extends ResultEmitter implements ObservableReceiver {
  /** Undefined once the source is unsubscribed. */
  private teardowns: Set<Teardown> | undefined = new Set();
  private sweepAt = SWEEP_AT;
  private ending: { readonly error: unknown } | 'complete' | undefined;
  /** The sizes of the results that were sent without credit. */
  private readonly overdraft = new ArrayQueue<number>();
  private overdraftBytes = 0;
  private readonly buffered = new ArrayQueue<unknown>();
  private bufferedBytes = 0;
  private readonly source: object;

  constructor(task: RunningTask, source: object) {
    super(task);
    this.source = source;
  }

  start(): void {
    try {
      this.add(subscribeTo(withoutBuffering(this.source), this));
    } catch (error) {
      this.error(error);
    }
  }

  /** A synchronous loop sees an abort only in shared memory. The task fails when the frame with the reason arrives. */
  get closed(): boolean {
    if (this.task.aborted) this.unsubscribe();
    return !this.teardowns;
  }

  next(value: unknown): void {
    const { worker, slot, lease } = this.task;
    if (this.sent >= this.allowed) this.allow(creditOf(worker.leaseFile?.controlBlock() ?? worker.block, slot, lease));
    if (this.closed) return discardResult(value);
    try {
      if (this.buffered.size === 0 && this.canSend && !worker.outbox.isWriting) this.send(value);
      else this.buffer(value);
    } catch (error) {
      this.error(error);
    }
  }

  error(error: unknown): void {
    this.close({ error: this.task.worker.health.failure(this.task.lease, error) });
  }

  complete(): void {
    this.close('complete');
  }

  add(teardown: Teardown | undefined): void {
    const { teardowns } = this;
    if (!teardown) return;
    if (!teardowns) return runTeardown(teardown);
    teardowns.add(teardown);
    forwardClosed(teardown, this);
    if (teardowns.size < this.sweepAt) return;
    for (const each of teardowns) if (typeof each === 'object' && each.closed) teardowns.delete(each);
    this.sweepAt = Math.max(SWEEP_AT, 2 * teardowns.size);
  }

  remove(teardown: Teardown): void {
    this.teardowns?.delete(teardown);
  }

  unsubscribe(): void {
    const { teardowns } = this;
    this.teardowns = undefined;
    teardowns?.forEach(runTeardown);
  }

  protected onCredit(): void {
    while (this.overdraft.size > Math.max(0, this.sent - this.allowed)) this.overdraftBytes -= this.overdraft.take();
    this.drain();
  }

  protected closeSource(onClosed: () => void): void {
    while (this.buffered.size > 0) discardResult(this.buffered.take());
    this.unsubscribe();
    onClosed();
  }

  protected override send(result: unknown): void {
    if (this.sent >= this.allowed) {
      const bytes = bytesOf(result);
      this.overdraft.push(bytes);
      this.overdraftBytes += bytes;
    }
    super.send(result);
  }

  private get canSend(): boolean {
    return this.overdraftBytes < MAX_OVERDRAFT_BYTES;
  }

  private buffer(value: unknown): void {
    if (this.overdraftBytes + this.bufferedBytes >= MAX_UNCREDITED_BYTES) {
      return this.abort(
        new Error(
          `the Observable of a task is ${MAX_UNCREDITED_BYTES / MIB} MiB of results ahead of their consumer, and ` +
            'cannot be paused: return a generator, or emit less',
        ),
      );
    }
    const copy = snapshotResult(`result ${this.sent + this.buffered.size}`, value, this.task.worker);
    this.buffered.push(copy);
    this.bufferedBytes += bytesOf(copy);
    this.drain();
  }

  private close(ending: { readonly error: unknown } | 'complete'): void {
    if (!this.teardowns) return;
    this.ending = ending;
    this.unsubscribe();
    this.drain();
    if (this.state === 'running') this.beginWaiting();
  }

  private drain(): void {
    const { buffered } = this;
    const { env, outbox } = this.task.worker;
    if (this.state === 'ended') return;
    // A getter of the result that is being serialized has made the source emit.
    if (outbox.isWriting) return env.later(() => this.drain());
    while (buffered.size > 0 && this.canSend) {
      this.bufferedBytes -= bytesOf(buffered.peek());
      this.send(buffered.take());
    }
    const { ending } = this;
    if (ending && this.sent <= this.allowed) this.finish(ending === 'complete' ? undefined : ending);
  }
}

/** If a teardown throws, the error becomes an unhandled rejection, like any uncaught error of the worker. */
function runTeardown(teardown: Teardown): void {
  try {
    if (typeof teardown === 'function') teardown();
    else teardown.unsubscribe();
  } catch (error) {
    void Promise.reject(error);
  }
}
