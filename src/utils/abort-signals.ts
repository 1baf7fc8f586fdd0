// Listens to abort signals, with one event listener for each signal.

/** Called with the reason when a signal is aborted. */
type AbortListener = (reason: unknown) => void;

/**
 * Calls `listener` once when a signal is aborted, but never for a signal that is aborted already. All listeners of a
 * signal share one event listener, which is removed with the last of them.
 *
 * @returns removes the listener; may be called more than once, and after the abort
 */
export function onAbort(signal: AbortSignal, listener: AbortListener): () => void {
  return (listenerGroups.get(signal) ?? new ListenerGroup(signal)).add(listener);
}

/** Returns the reason of a signal that is aborted already, as an error; otherwise undefined. */
export function abortedBy(signal: AbortSignal | undefined): { readonly error: unknown } | undefined {
  return signal?.aborted ? { error: signal.reason } : undefined;
}

/** Whether this is what the functions of the platform throw when their signal is aborted. */
export const isAbortError = (thrown: unknown): boolean => Object(thrown).name === 'AbortError';

/** The listeners of each signal. A signal without listeners has no entry. */
const listenerGroups = new WeakMap<AbortSignal, ListenerGroup>();

/**
 * All listeners of one signal, which share one event listener. Node compares each new event listener with all
 * earlier ones, so adding thousands would take seconds.
 */
class ListenerGroup {
  private readonly members = new Set<{ readonly listener: AbortListener }>();
  private readonly signal: AbortSignal;
  private readonly aborted = (): void => {
    this.detach();
    const { reason } = this.signal;
    const failures: unknown[] = [];
    // A listener that is removed meanwhile is not called.
    for (const { listener } of this.members) {
      try {
        listener(reason);
      } catch (error) {
        failures.push(error);
      }
    }
    if (failures.length > 0) throw failures[0];
  };

  constructor(signal: AbortSignal) {
    this.signal = signal;
    signal.addEventListener('abort', this.aborted);
    listenerGroups.set(signal, this);
  }

  add(listener: AbortListener): () => void {
    const member = { listener };
    this.members.add(member);
    return () => {
      if (this.members.delete(member) && this.members.size === 0) this.detach();
    };
  }

  private detach(): void {
    if (listenerGroups.get(this.signal) !== this) return;
    listenerGroups.delete(this.signal);
    this.signal.removeEventListener('abort', this.aborted);
  }
}
