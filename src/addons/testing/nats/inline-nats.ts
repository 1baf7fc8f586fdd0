import type { BrokerClient, InlineClient, InlineNats } from '../../../base/contract/broker.js';
import { RearguardError } from '../../../base/errors/error-classes.js';
import { rxjsClock } from '../../../platform/clocks.js';
import { nonNegativeMs, refusal } from '../../../platform/option-rules.js';
import { InlineConnection, type InlineServer } from './inline-connection.js';
import { conditionsOf, type InlineNatsOptions } from './inline-nats-options.js';
import { StreamStore } from './stream-store.js';

/**
 * Makes a stand-in for a NATS server, for tests. Give it as the `connection` of `natsPool`, `openNatsPool` and
 * `serveWorkers`. They send the same messages as through a real server, but in memory. With `inlineWorker` on the
 * hosts, everything runs in virtual time, inside `TestScheduler.run` or under fake timers.
 *
 * ```marbles
 * bob dies: after ackWait, ada gets its task
 *
 * scheduler  (abc|)
 * host ada   a========c===--b===----
 * host bob   b======!---------------
 * results    ---------A---C-----(B|)
 * ```
 *
 * If a function in the options throws, the host or controller of that message fails with its error.
 *
 * @param options - lost and delayed messages, and the limits of the server.
 * @returns the server. It need not be closed: it has no timers of its own.
 * @throws OptionError: an option is unknown or invalid.
 * @example
 * {@includeCode ../../../../docs/snippets/guides/lost-host.ts}
 */
export function inlineNats(options?: InlineNatsOptions): InlineNats {
  const conditions = conditionsOf(options);
  const store = new StreamStore(conditions.storageBytes);
  const server: InlineServer = { ...conditions, store, connections: new Set() };
  const running = (role: BrokerClient['role']) => [...server.connections].filter(({ client }) => client.role === role);
  let ids = 0;
  let downUntil = Number.NEGATIVE_INFINITY;
  return {
    connector: {
      clock: rxjsClock,
      uniqueId: () => `inline${++ids}`,
      timeOfDay: () => rxjsClock.now(),
      connect(client) {
        const connection = new InlineConnection(server, client);
        const downMs = downUntil - rxjsClock.now();
        if (downMs > 0) connection.cutOff(downMs);
        return (done) => connection.close(done);
      },
    },
    get storedBytes() {
      return store.bytes;
    },
    host(name) {
      const hosts = running('host');
      const host = hosts.find(({ client }) => client.name === name);
      if (host) return controlsOf(host);
      const names = hosts.map(({ client }) => client.name).join(', ');
      throw refusal('name', name, `that of a running host (${names || 'there is none'})`);
    },
    controller(index = 0) {
      const controllers = running('controller');
      const controller = Number.isInteger(index) && controllers.at(index);
      if (controller) return controlsOf(controller);
      throw refusal('index', index, `that of a running controller (there are ${controllers.length})`);
    },
    restart(ms = 0) {
      downUntil = Math.max(downUntil, rxjsClock.now() + nonNegativeMs(ms, 'ms'));
      for (const connection of server.connections) connection.cutOff(ms);
    },
    deleteStreams: () => store.clear(),
  };
}

function controlsOf(connection: InlineConnection): InlineClient {
  const { role, name } = connection.client;
  return {
    kill: () => connection.fail(new RearguardError(`${role} ${name} was killed`)),
    cutOff: (ms) => connection.cutOff(nonNegativeMs(ms, 'ms')),
  };
}
