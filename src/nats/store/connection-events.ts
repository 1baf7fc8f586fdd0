import type { NatsConnection } from '@nats-io/transport-node';
import { onAbort } from '../../interop/abort-listeners.js';
import { ConnectionError } from '../nats-errors.js';

export interface ConnectionEvents {
  lost?(): void;
  back?(): void;
  /** Called when the server refuses a request, such as a subscription without permission. */
  refused?(error: Error): void;
}

/** Reports when the connection is lost, when it is back, and what the server refuses. Returns a function that stops it. */
export function onConnectionEvents(nc: NatsConnection, { lost, back, refused }: ConnectionEvents): () => void {
  const status = nc.status();
  const listen = async (): Promise<void> => {
    for await (const event of status) {
      if (event.type === 'disconnect') lost?.();
      else if (event.type === 'reconnect') back?.();
      else if (event.type === 'error') refused?.(event.error);
    }
  };
  void listen();
  return () => (status as typeof status & { stop(): void }).stop();
}

type ClosedListener = (error: ConnectionError) => void;

/** Listeners of each connection. They share one callback on `closed()`, because a promise never releases its callbacks, and a connection of the user may outlive many runs. */
const listenersOf = new WeakMap<NatsConnection, Set<ClosedListener>>();

/** Calls `onClosed` when the connection is closed. Aborting `off` removes the listener. */
export function onConnectionClosed(nc: NatsConnection, off: AbortSignal, onClosed: ClosedListener): void {
  const listeners = listenersOf.get(nc) ?? listen(nc);
  listeners.add(onClosed);
  onAbort(off, () => listeners.delete(onClosed));
}

function listen(nc: NatsConnection): Set<ClosedListener> {
  const listeners = new Set<ClosedListener>();
  listenersOf.set(nc, listeners);
  nc.closed().then((cause) => {
    const error = new ConnectionError('the connection to NATS was closed', { cause: cause ?? undefined });
    for (const onClosed of listeners) onClosed(error);
  });
  return listeners;
}
