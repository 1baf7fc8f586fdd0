import { type JetStreamManager, jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { expect, onTestFinished, vi } from 'vitest';
import { decode } from '../../../src/addons/nats/protocol/codec.js';
import { readPacket } from '../../../src/addons/nats/protocol/packet.js';

/** Looks at the server and changes it by hand, until the test ends. */
export async function operator(url: string): Promise<JetStreamManager> {
  const connection = await connect({ servers: url });
  onTestFinished(() => connection.close());
  return jetstreamManager(connection);
}

/** Names of the streams that a pool has on the server, without the two that stay. */
export async function streamsOf(url: string, pool: string): Promise<string[]> {
  const names = await (await operator(url)).streams.names().next();
  return names.filter((name) => name.startsWith(`RG_${pool}_`) && !/_(REQUESTS|REPLIES)$/.test(name));
}

/** Waits until the leader of a run has recorded that another controller waits, and that one reads the records. */
export async function standbyKnown(url: string, pool: string): Promise<void> {
  const { streams } = await operator(url);
  const stream = `RG_${pool}_main_STATE`;
  await vi.waitFor(async () => {
    const { state } = await streams.info(stream);
    const message = await streams.getMessage(stream, { seq: state.last_seq });
    const packet = message && readPacket(message.data);
    expect(packet && decode(packet.body)).toMatchObject({ standbys: [expect.any(String)] });
    expect(state.consumer_count).toBe(1);
  }, 30_000);
}
