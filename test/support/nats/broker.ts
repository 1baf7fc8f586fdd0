import type { InlineNats } from 'rearguard/testing';
import { onTestFinished } from 'vitest';
import { natsConnector } from '../../../src/addons/nats/broker/nats-connector.js';
import type { Broker, Reply, StreamInfo } from '../../../src/base/contract/broker.js';

/** Connects for the time of one test. */
export function connectBroker(given: Parameters<typeof natsConnector>[0] | InlineNats) {
  let connected: (broker: Broker) => void = () => undefined;
  let failed: (error: unknown) => void = () => undefined;
  let back: () => void = () => undefined;
  const broker = new Promise<Broker>((resolve) => {
    connected = resolve;
  });
  const failure = new Promise<unknown>((resolve) => {
    failed = resolve;
  });
  const connector = typeof given === 'object' && 'connector' in given ? given.connector : natsConnector(given);
  const disconnect = connector.connect({
    role: 'host',
    pool: 'test',
    name: 'one',
    connected,
    failed,
    reconnected: () => back(),
  });
  const leave = () => new Promise<void>((resolve) => disconnect(resolve));
  onTestFinished(leave);
  return {
    broker,
    failure,
    leave,
    reconnection: () =>
      new Promise<void>((resolve) => {
        back = resolve;
      }),
  };
}

const ask = <V>(request: (reply: Reply<V>) => void): Promise<V> =>
  new Promise((resolve, reject) => request((...[fault, value]) => (fault ? reject(fault) : resolve(value))));

/** A stream with promises, which reject with the fault. */
export function streamOf(broker: Broker, name: string, part?: string) {
  const stream = part
    ? broker.stream(name, `test.${name}.${part}`, `test.${name}.*`)
    : broker.stream(name, `test.${name}`);
  return {
    create: (maxBytes = 2 ** 26, replicas = 1) =>
      ask<StreamInfo>((reply) => stream.create({ replicas, maxBytes }, reply)),
    info: () => ask<StreamInfo>((reply) => stream.info(reply)),
    append: (bytes = 1, after?: number) => ask<number>((reply) => stream.append(new Uint8Array(bytes), after, reply)),
    purge: (before: number) => ask<undefined>((reply) => stream.purge(before, reply)),
    delete: () => ask<undefined>((reply) => stream.delete(reply)),
    follow(from: number) {
      const seen: number[] = [];
      let wake: () => void = () => undefined;
      const stop = stream.follow(from, (sequence) => {
        seen.push(sequence);
        wake();
      });
      const upTo = async (last: number): Promise<number[]> => {
        while (!seen.includes(last))
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        return seen;
      };
      return { stop, upTo };
    },
  };
}
