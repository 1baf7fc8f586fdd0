import { type ObservableReceiver, subscribeTo, type Teardown } from '../../base/interop/foreign-observable.js';
import { estimateBytes } from '../../base/serialization/estimate-bytes.js';
import { unwrapTransfer } from '../transfer.js';
import { type EmitterPort, type Quota, ResultEmitter } from './result-emitter.js';

/** Maximum size of the results that are buffered while there is no credit. */
const MAX_MIB = 256;
/** What a place in the buffer takes, beside its result. */
const ENTRY_BYTES = 32;
/** Number of teardowns from which closed subscriptions are removed. */
const SWEEP_AT = 64;

/** Number of sent results from which the buffer is compacted. */
const COMPACT_AT = 1024;

const bytesOf = (result: unknown): number => estimateBytes(unwrapTransfer(result)?.value ?? result) + ENTRY_BYTES;

/** Emits the results of an Observable. An Observable cannot wait, so results without credit are buffered, up to a limit. */
export class ObservableEmitter extends ResultEmitter implements ObservableReceiver {
  closed = false;
  private ending: { readonly error: unknown } | 'complete' | undefined;
  private readonly buffered: unknown[] = [];
  private head = 0;
  /** Size of the results that wait for credit. Those that are sent at once are not measured. */
  private bytes = 0;
  private sweepAt = SWEEP_AT;
  private readonly teardowns = new Set<Teardown>();
  private readonly source: object;

  constructor(source: object, quota: Quota, port: EmitterPort) {
    super(quota, port);
    this.source = source;
  }

  start(): void {
    try {
      this.add(subscribeTo(this.source, this));
    } catch (error) {
      this.error(error);
    }
  }

  allow(until: number): void {
    this.quota.allow(until);
    this.drain();
  }

  giveUp(reason: unknown): void {
    this.finish(() => {
      this.buffered.length = this.head = 0;
      this.unsubscribe();
      this.port.failed(reason);
    });
  }

  next(value: unknown): void {
    if (this.quota.isSpent && !this.closed) this.allow(this.port.credit());
    if (this.closed) return;
    if (this.bytes >= MAX_MIB * 2 ** 20) {
      return this.giveUp(
        new Error(
          `the Observable of a task is ${MAX_MIB} MiB of results ahead of their consumer, and cannot wait: return a generator, or emit less`,
        ),
      );
    }
    try {
      const waits = this.quota.isSpent || this.head < this.buffered.length || this.port.isWriting();
      const result = waits ? this.port.snapshot(value, this.buffered.length - this.head) : value;
      if (waits) this.bytes += bytesOf(result);
      this.buffered.push(result);
    } catch (error) {
      return this.error(error);
    }
    this.drain();
  }

  error(error: unknown): void {
    this.close({ error: this.port.snapshotError(error) });
  }

  complete(): void {
    this.close('complete');
  }

  add(teardown: Teardown | undefined): void {
    if (!teardown) return;
    if (this.closed) return run(teardown);
    this.teardowns.add(teardown);
    if (this.teardowns.size < this.sweepAt) return;
    for (const each of this.teardowns) if (typeof each === 'object' && each.closed) this.teardowns.delete(each);
    this.sweepAt = Math.max(SWEEP_AT, 2 * this.teardowns.size);
  }

  remove(teardown: Teardown): void {
    this.teardowns.delete(teardown);
  }

  unsubscribe(): void {
    if (this.closed) return;
    this.closed = true;
    for (const teardown of this.teardowns) run(teardown);
    this.teardowns.clear();
  }

  /** Ends the emitter after the buffered results are sent. */
  private close(ending: { readonly error: unknown } | 'complete'): void {
    if (this.closed) return;
    this.ending = ending;
    this.unsubscribe();
    this.drain();
    if (!this.over) this.wait(true);
  }

  private drain(): void {
    if (this.port.isWriting()) return this.port.pause(() => this.over || this.drain());
    while (this.head < this.buffered.length && !this.quota.isSpent && !this.over) {
      const value = this.buffered[this.head];
      this.buffered[this.head++] = undefined;
      if (this.bytes > 0) this.bytes -= bytesOf(value);
      if (this.quota.take()) this.port.part(value);
    }
    if (this.head < this.buffered.length) return this.compact();
    this.buffered.length = this.head = this.bytes = 0;
    const { ending } = this;
    if (ending === 'complete') this.end();
    else if (ending) this.fail(ending.error);
  }

  /** Removes sent results from the buffer, which would otherwise grow while it never gets empty. */
  private compact(): void {
    if (this.head < COMPACT_AT || this.head * 2 < this.buffered.length) return;
    this.buffered.splice(0, this.head);
    this.head = 0;
  }
}

/** Runs a teardown. If it throws, the error becomes an unhandled rejection, like any uncaught error of the worker. */
function run(teardown: Teardown): void {
  try {
    if (typeof teardown === 'function') teardown();
    else teardown.unsubscribe();
  } catch (error) {
    void Promise.reject(error);
  }
}
