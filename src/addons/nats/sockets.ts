// Version 3.4 of the NATS client does not close the socket of an attempt that times out before the server's greeting.
// That happens when the server or this thread is busy, and the socket would then keep the process alive.
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import type { ConnectionOptions, NatsConnection } from '@nats-io/transport-node';
import { connect } from '#nats-client';

/** A private part of the client, which creates one for each attempt. */
interface Transport {
  readonly socket?: Socket;
  /** If this is set, the transport destroys a socket that connects later. */
  done: boolean;
}

/** The listeners go first, because the client would take the event for the loss of its current connection. */
const discard = (socket: Socket | undefined): void => void socket?.removeAllListeners('close').destroy();

/** Like the client's `connect`, but closes the sockets that the client abandons. */
export async function connectWithoutLeaks(options: ConnectionOptions): Promise<NatsConnection> {
  // The client exposes nothing until it is connected, so Node has to tell which sockets it opens.
  const isConnecting = new AsyncLocalStorage<boolean>();
  const sockets: Socket[] = [];
  const collect = (message: unknown): void => {
    if (isConnecting.getStore()) sockets.push((message as { socket: Socket }).socket);
  };
  subscribe('net.client.socket', collect);
  try {
    const nc = await isConnecting.run(true, connect, options);
    // The last attempt has succeeded.
    sockets.pop();
    void watchTransports(nc);
    return nc;
  } finally {
    unsubscribe('net.client.socket', collect);
    isConnecting.disable();
    sockets.forEach(discard);
  }
}

async function watchTransports(nc: NatsConnection): Promise<void> {
  const { protocol } = nc as { protocol?: { transport?: Transport } };
  let current = protocol?.transport;
  for await (const { type } of nc.status()) {
    if (current !== protocol?.transport) abandon(current);
    current = protocol?.transport;
    // The client leaves a silent server only after its socket has drained, which never happens behind a partition.
    if (type === 'staleConnection') current?.socket?.destroy();
  }
  abandon(current);
}

function abandon(transport: Transport | undefined): void {
  if (!transport) return;
  transport.done = true;
  discard(transport.socket);
}
