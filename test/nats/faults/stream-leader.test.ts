import { expect, it, vi } from 'vitest';
import { connectBroker, streamOf } from '../../support/nats/broker.js';
import { natsCluster } from '../../support/nats/cluster.js';

const cluster = natsCluster();
const onceAvailable = <V>(request: () => Promise<V>): Promise<V> => vi.waitFor(request, { timeout: 40_000 });

it('readers miss nothing when the leader of their stream goes, and the stream stays the same', async () => {
  const brokers = await Promise.all(cluster().urls.map((url) => connectBroker(url).broker));
  const streams = brokers.map((broker) => streamOf(broker, 'led'));
  const made = await Promise.all(streams.map((stream) => onceAvailable(() => stream.create(2 ** 20, 3))));
  const readers = streams.map((stream) => stream.follow(1));
  const appendAndRead = async (): Promise<void> => {
    const last = Math.max(...(await Promise.all(streams.map((stream) => onceAvailable(stream.append)))));
    for (const reader of readers)
      expect(await reader.upTo(last)).toEqual(Array.from({ length: last }, (_, n) => n + 1));
  };
  await appendAndRead();
  await (await cluster().leaderOf('led')).stop();
  await appendAndRead();
  const found = await Promise.all(streams.map((stream) => onceAvailable(stream.info)));
  expect(found.map(({ created }) => created)).toEqual(made.map(({ created }) => created));
});
