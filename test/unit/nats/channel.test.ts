import fc from 'fast-check';
import { VirtualTimeScheduler } from 'rxjs';
import { expect, it } from 'vitest';
import { Channel, KEEPALIVE_MS } from '../../../src/addons/nats/protocol/channel.js';
import { type Packet, readPacket } from '../../../src/addons/nats/protocol/packet.js';
import type { Broker, BrokerStream } from '../../../src/base/contract/broker.js';
import { runs } from '../../support/property-runs.js';

const FATES = ['stored', 'not stored', 'stored without a reply', 'stored much later'] as const;
type Fate = (typeof FATES)[number] | 'confirmed and lost';

/** Two ends of a channel. `fates` says what becomes of the first appends. */
function connected(fates: readonly Fate[] = [], maxMessageBytes = 1_000) {
  const clock = new VirtualTimeScheduler(undefined, 100_000);
  const got: unknown[] = [];
  const sizes: number[] = [];
  const append: BrokerStream['append'] = (bytes, _, reply) => {
    const fate = fates[sizes.push(bytes.length) - 1] ?? 'stored';
    const arrive = (): void => receiver.receive(readPacket(bytes) as Packet, 1);
    if (fate.startsWith('stored')) clock.schedule(arrive, fate === 'stored much later' ? 700 : 1);
    const isConfirmed = fate === 'stored' || fate === 'confirmed and lost';
    clock.schedule(() => (isConfirmed ? reply(undefined, 1) : reply({ kind: 'unavailable', message: fate })), 2);
  };
  const broker = { maxMessageBytes, soon: (work) => void clock.schedule(work) } as Broker;
  const receive = (message: unknown): void => void got.push(message);
  const stream = { append } as BrokerStream;
  const config = { broker, clock, session: 's', stream, receive, unreadable: receive, lost: () => receive('lost') };
  const [sender, receiver] = [new Channel(config), new Channel(config)];
  sender.open();
  return { clock, sender, got, sizes };
}

it('delivers each message once and in order, and confirms it only then, whichever appends fail', () => {
  const messages = fc.array(fc.record({ length: fc.nat(3_000), pauseMs: fc.nat(50) }));
  fc.assert(
    fc.property(messages, fc.array(fc.constantFrom(...FATES), { size: 'medium' }), (all, fates) => {
      const { clock, sender, got, sizes } = connected(fates);
      const texts = all.map(({ length }, number) => `${number}`.padEnd(length));
      const confirmed: unknown[] = [];
      let at = 0;
      for (const [number, { pauseMs }] of all.entries()) {
        at += pauseMs;
        clock.schedule(() => {
          sender.send(texts[number]);
          sender.whenConfirmed(() => confirmed.push(got[number]));
        }, at);
      }
      clock.flush();
      expect([got, confirmed]).toEqual([texts, texts]);
      expect(Math.max(...sizes)).toBeLessThanOrEqual(1_000);
      expect([sender.backlog, clock.actions.length]).toEqual([0, 0]);
    }),
    runs(100),
  );
});

it('puts the messages that come while it waits into one packet', () => {
  const { clock, sender, got, sizes } = connected();
  for (const ms of [0, 1, 1.5]) clock.schedule(() => sender.send(ms), ms);
  clock.flush();
  expect([got, sizes.length]).toEqual([[0, 1, 1.5], 2]);
});

it('drops a packet that was stored twice', () => {
  const { clock, sender, got, sizes } = connected(['stored without a reply']);
  sender.send(1);
  clock.flush();
  expect([got, sizes.length]).toEqual([[1], 2]);
});

it('notices that the server has lost the last packet', () => {
  const { clock, sender, got } = connected(['confirmed and lost']);
  sender.keepAlive();
  sender.send(1);
  clock.maxFrames = 2 * KEEPALIVE_MS + 10;
  clock.flush();
  expect(got).toEqual(['lost']);
});

it('goes on after a message that cannot be cloned', () => {
  const { clock, sender, got } = connected();
  expect(() => sender.send(() => 1)).toThrow(expect.objectContaining({ name: 'DataCloneError' }));
  sender.send(2);
  clock.flush();
  expect(got).toEqual([2]);
});

it('sends typed arrays as they were at the call, in order, wherever the pieces are cut', () => {
  const sizes = fc.array(fc.array(fc.constantFrom(0, 5, 16_383, 16_384, 40_000), { maxLength: 3 }), { maxLength: 4 });
  const shown = (views: Uint8Array[]) => views.map(({ buffer }) => Buffer.from(buffer).toString('base64'));
  fc.assert(
    fc.property(sizes, fc.integer({ min: 1_000, max: 100_000 }), (messages, maxMessageBytes) => {
      const { clock, sender, got } = connected([], maxMessageBytes);
      const sent = messages.map((lengths) => {
        const views = lengths.map((length, at) => new Uint8Array(length).map((_, n) => (n + at) % 251));
        const before = shown(views);
        sender.send(views);
        for (const view of views) view.fill(0);
        return before;
      });
      clock.flush();
      expect((got as Uint8Array[][]).map(shown)).toEqual(sent);
    }),
    runs(30),
  );
});
