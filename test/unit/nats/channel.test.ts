import fc from 'fast-check';
import { VirtualTimeScheduler } from 'rxjs';
import { expect, it } from 'vitest';
import { Channel } from '../../../src/addons/nats/protocol/channel.js';
import { packetListener } from '../../../src/addons/nats/protocol/packet.js';
import { MAX_LIMIT_BYTES } from '../../../src/addons/nats/protocol/send-buffer.js';
import type { Broker } from '../../../src/base/contract/broker.js';
import { runs } from '../../support/property-runs.js';

/** Two ends of a channel. The network keeps the order of packets, and loses those for which `isLost` holds. */
function connected({ maxMessageBytes = 1_000, delayMs = 1, isLost = (): boolean => false }) {
  const clock = new VirtualTimeScheduler();
  const ends = [0, 1].map((side) => {
    const end = { got: [] as unknown[], sentBytes: 0 };
    const broker = {
      maxMessageBytes,
      soon: (work) => void clock.schedule(work),
      // Whoever reads a packet after freeing it gets nonsense.
      free: (bytes) => void bytes.fill(255),
      publish(_, published) {
        const bytes = new Uint8Array(published);
        expect(bytes.length).toBeLessThanOrEqual(maxMessageBytes);
        end.sentBytes += bytes.length;
        if (!isLost()) clock.schedule(() => arrive(1 - side)(bytes), delayMs);
      },
    } as Broker;
    const receive = (message: unknown): void => void end.got.push(message);
    const channel = new Channel({ broker, clock, session: 's', subject: '', receive, unreadable: receive });
    channel.open();
    return Object.assign(end, { channel });
  });
  const arrive = (side: number): ((bytes: Uint8Array) => void) =>
    packetListener(
      () => undefined,
      (packet) => ends[side]?.channel.receive(packet),
    );
  const [a, b] = ends as [(typeof ends)[0], (typeof ends)[0]];
  return { clock, a, b };
}

it('delivers each message once and in order in both directions, whichever packets are lost', () => {
  const messages = fc.array(fc.record({ isBack: fc.boolean(), length: fc.nat(3_000), pauseMs: fc.nat(150) }));
  fc.assert(
    fc.property(messages, fc.array(fc.boolean(), { size: 'medium' }), fc.nat(250), (all, losses, delayMs) => {
      let packets = 0;
      const { clock, a, b } = connected({ delayMs, isLost: () => losses[packets++] ?? false });
      let at = 0;
      const texts = all.map(({ length }, number) => `${number}`.padEnd(length));
      for (const [number, { isBack, pauseMs }] of all.entries()) {
        at += pauseMs;
        clock.schedule(() => (isBack ? b : a).channel.send(texts[number]), at);
      }
      clock.maxFrames = 100_000;
      clock.flush();
      expect(a.got).toEqual(texts.filter((_, number) => all[number]?.isBack));
      expect(b.got).toEqual(texts.filter((_, number) => !all[number]?.isBack));
      expect([a.channel.backlog, b.channel.backlog, clock.actions.length]).toEqual([0, 0, 0]);
    }),
    runs(100),
  );
});

it('has no more than its limit under way, and sends nothing twice just because the network is slow', () => {
  const maxMessageBytes = 2 ** 16;
  const { clock, a, b } = connected({ maxMessageBytes, delayMs: 1_000 });
  a.channel.send(new Uint8Array(3 * MAX_LIMIT_BYTES));
  expect(a.sentBytes).toBeLessThan(MAX_LIMIT_BYTES + maxMessageBytes);
  clock.flush();
  expect(b.got.length).toBe(1);
  expect(a.sentBytes).toBeLessThan(3 * MAX_LIMIT_BYTES + maxMessageBytes);
});

it('goes on after a message that cannot be cloned', () => {
  const { clock, a, b } = connected({});
  expect(() => a.channel.send(() => 1)).toThrow(expect.objectContaining({ name: 'DataCloneError' }));
  a.channel.send(2);
  clock.flush();
  expect(b.got).toEqual([2]);
});

it('sends typed arrays as they were at the call, in order, wherever the pieces are cut', () => {
  const sizes = fc.array(fc.array(fc.constantFrom(0, 5, 16_383, 16_384, 40_000), { maxLength: 3 }), { maxLength: 4 });
  const shown = (views: Uint8Array[]) => views.map(({ buffer }) => Buffer.from(buffer).toString('base64'));
  fc.assert(
    fc.property(sizes, fc.integer({ min: 1_000, max: 100_000 }), (messages, maxMessageBytes) => {
      const { clock, a, b } = connected({ maxMessageBytes });
      const sent = messages.map((lengths) => {
        const views = lengths.map((length, at) => new Uint8Array(length).map((_, n) => (n + at) % 251));
        const before = shown(views);
        a.channel.send(views);
        for (const view of views) view.fill(0);
        return before;
      });
      clock.flush();
      expect((b.got as Uint8Array[][]).map(shown)).toEqual(sent);
    }),
    runs(30),
  );
});

it('raises its limit within a few round trips on a fast line', () => {
  const { clock, a, b } = connected({ maxMessageBytes: 2 ** 20 });
  a.channel.send(new Uint8Array(MAX_LIMIT_BYTES));
  clock.maxFrames = 20;
  clock.flush();
  expect(b.got.length).toBe(1);
});
