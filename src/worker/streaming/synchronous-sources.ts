// Adapters for Observables that compute without returning to the event loop. They rely on private fields of their
// libraries, and change nothing if those are missing.

/**
 * observable-fns and zen-observable hold back everything that is emitted during `subscribe` until it has returned.
 * Calling their subscriber function directly avoids that. A subclass may need its own `subscribe`, so it is left alone.
 */
export function withoutBuffering(source: object): object {
  const { _subscriber: subscribe } = source as { _subscriber?: unknown };
  if (typeof subscribe !== 'function') return source;
  const isSubclass = 'subscribe' in Object(Object.getPrototypeOf(Object.getPrototypeOf(source)));
  return isSubclass ? source : { subscribe };
}

interface OperatorSubscriber {
  closed: boolean;
  add(teardown: unknown): void;
}

/**
 * Each RxJS operator has its own subscriber, whose `closed` is a plain field. This makes reading that field read
 * `downstream.closed` first, which unsubscribes the whole chain if the task was aborted. Every subscriber adds itself
 * to the one downstream of it, so the chain is followed through `add`.
 */
export function forwardClosed(teardown: unknown, downstream: { readonly closed: boolean }): void {
  if (typeof teardown !== 'object' || teardown === null || !('destination' in teardown)) return;
  if (Object.getOwnPropertyDescriptor(teardown, 'closed')?.value !== false) return;
  const subscriber = teardown as unknown as OperatorSubscriber;
  const { add } = subscriber;
  let closed = false;
  Object.defineProperty(subscriber, 'closed', {
    get() {
      void downstream.closed;
      return closed;
    },
    set(value: boolean) {
      closed = value;
    },
  });
  subscriber.add = (upstream) => {
    add.call(subscriber, upstream);
    forwardClosed(upstream, downstream);
  };
}
