import { onAbort } from '../../base/interop/abort-listeners.js';
import type { Call } from '../../results/promise-sink.js';

interface SignalCalls {
  readonly indices: Map<number, true>;
  /** Stops listening to the signal. */
  stopListening(): void;
}

/**
 * The `run()` calls that wait for their outcome, grouped by signal. When a signal is aborted, all of its calls are
 * cancelled together.
 */
export class AbortableCalls {
  private readonly bySignal = new Map<AbortSignal, SignalCalls>();
  private readonly cancel: (indices: readonly number[], reason: unknown) => void;

  constructor(cancel: (indices: readonly number[], reason: unknown) => void) {
    this.cancel = cancel;
  }

  /** Returns the call to use instead of `call`: it is cancelled if the signal is aborted before it is settled. */
  watch(call: Call, signal: AbortSignal, index: number): Call {
    const unregister = this.add(signal, index);
    return {
      ...call,
      resolve(value) {
        unregister();
        call.resolve(value);
      },
      reject(error) {
        unregister();
        call.reject(error);
      },
    };
  }

  private add(signal: AbortSignal, index: number): () => void {
    const entry = this.bySignal.get(signal) ?? this.listen(signal);
    entry.indices.set(index, true);
    return () => {
      if (!entry.indices.delete(index) || entry.indices.size > 0) return;
      entry.stopListening();
      if (this.bySignal.get(signal) === entry) this.bySignal.delete(signal);
    };
  }

  private listen(signal: AbortSignal): SignalCalls {
    const indices = new Map<number, true>();
    const stopListening = onAbort(signal, (reason) => {
      this.bySignal.delete(signal);
      this.cancel([...indices.keys()], reason);
    });
    const entry = { indices, stopListening };
    this.bySignal.set(signal, entry);
    return entry;
  }
}
