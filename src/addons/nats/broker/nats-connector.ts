import type { ConnectionOptions, NatsConnection } from '@nats-io/transport-node';
import { nuid } from '#nats-client';
import type { BrokerClient, Connector } from '../../../base/contract/broker.js';
import { wallClock } from '../../../platform/clocks.js';
import { dial, warnOfOutages } from './dial.js';
import { NatsBroker } from './nats-broker.js';

type Given = string | ConnectionOptions | NatsConnection;

/** The way to a NATS server. Each client gets a connection of its own, unless one is given: that is shared, and stays open. */
export function natsConnector(given: Given): Connector {
  return {
    clock: wallClock,
    uniqueId: () => nuid.next(),
    timeOfDay: () => Date.now(),
    connect(client) {
      const leaving = new AbortController();
      const left = stayConnected(given, client, leaving);
      return (done) => {
        leaving.abort();
        void left.then(done);
      };
    },
  };
}

/** Resolves when the client has left or the connection has failed, and all is released. */
async function stayConnected(given: Given, client: BrokerClient, leaving: AbortController): Promise<void> {
  const { signal } = leaving;
  const fail = (error: unknown): void => {
    if (signal.aborted) return;
    leaving.abort();
    client.failed(error);
  };
  let nc: NatsConnection | undefined;
  try {
    nc = await (isConnection(given)
      ? given
      : dial(given, `rearguard ${client.role} ${client.pool} ${client.name}`, signal));
    if (nc === given && !signal.aborted) signal.addEventListener('abort', warnOfOutages(nc));
    if (!signal.aborted) await new NatsBroker(nc, client, fail, nc !== given).serve(signal);
  } catch (error) {
    fail(error);
  } finally {
    if (nc !== given) await nc?.close();
  }
}

export const isConnection = (given: Given): given is NatsConnection =>
  typeof given === 'object' && 'publish' in given && typeof given.publish === 'function';
