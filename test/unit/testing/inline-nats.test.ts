import { type InlineNats, type InlineNatsOptions, inlineNats } from 'rearguard/testing';
import { asyncScheduler } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { describe, expect, it } from 'vitest';
import type { Broker } from '../../../src/base/contract/broker.js';

const at = (ms: number, work: () => void) => asyncScheduler.schedule(work, ms);
const ignore = (): void => undefined;
const LIMITS = { replicas: 1, maxBytes: 100 };

/** A host that notes what happens to it, and when. It listens to the subject of its name. */
function join(nats: InlineNats, name: string) {
  const events: string[] = [];
  const note = (event: unknown): void => void events.push(`${event} at ${asyncScheduler.now()}`);
  let broker: Broker;
  const close = nats.connector.connect({
    role: 'host',
    pool: 'pool',
    name,
    connected(given) {
      broker = given;
      broker.subscribe(name, note);
      if (asyncScheduler.now() > 0) note('connected');
    },
    reconnected: () => note('reconnected'),
    failed: note,
  });
  const tell = (to: string, byte: number) => broker.publish(to, Uint8Array.of(byte));
  return { events, note, close, tell, stream: (stream = 'S') => broker.stream(stream, stream) };
}

type Host = ReturnType<typeof join>;

/** Starts `script` after 10 ms, and runs until no timer is left. */
function play(options: InlineNatsOptions, script: (a: Host, b: Host, nats: InlineNats) => void) {
  return new TestScheduler(ignore).run(({ flush }) => {
    const nats = inlineNats(options);
    const [a, b] = [join(nats, 'a'), join(nats, 'b')];
    at(10, () => script(a, b, nats));
    flush();
    return { a: a.events, b: b.events, endedAt: asyncScheduler.now(), nats };
  });
}

describe('inlineNats', () => {
  it('delays messages on both ways, and keeps their order', () => {
    const delays = [50, 0];
    const { b } = play({ delay: () => delays.shift() ?? 5 }, (a) => [1, 2].map((byte) => a.tell('b', byte)));
    expect(b).toEqual(['1 at 65', '2 at 65']);
  });

  it('loses the same messages with the same seed', () => {
    const arrived = (seed: number) =>
      play({ lose: 0.5, seed }, (a) => Array.from({ length: 200 }, (_, byte) => a.tell('b', byte))).b;
    expect(arrived(1)).toEqual(arrived(1));
    expect(arrived(1)).not.toEqual(arrived(2));
    expect(Math.abs(arrived(1).length - 50)).toBeLessThan(20);
  });

  it('carries out a request whose answer is lost', () => {
    const { a, nats } = play({ lose: ({ direction }) => direction === 'from-server' }, (a) => {
      a.stream().create(LIMITS, ignore);
      a.stream().append(Uint8Array.of(1), undefined, (...[fault]) => a.note(fault?.kind));
    });
    expect([a, nats.storedBytes]).toEqual([['unavailable at 1510'], 1]);
  });

  it('gives a reader each stored message once and in order, despite losses and a restart', () => {
    const read: number[] = [];
    let count = 0;
    play({ delay: 1, lose: ({ name }) => name === 'b' && ++count % 3 === 0 }, (a, b, nats) => {
      a.stream().create(LIMITS, ignore);
      for (let n = 0; n < 8; n++) a.stream().append(Uint8Array.of(n), undefined, ignore);
      b.stream().follow(2, (sequence) => read.push(sequence));
      at(150, () => nats.restart(500));
    });
    expect(read).toEqual([2, 3, 4, 5, 6, 7, 8]);
  });

  it('silences a killed host at once, and then tells it', () => {
    const events = play({}, (a, b, nats) => {
      a.tell('b', 1);
      b.tell('a', 2);
      nats.host('a').kill();
      a.tell('b', 3);
    });
    expect(events).toMatchObject({ a: ['RearguardError: host a was killed at 10'], b: ['1 at 10'] });
  });

  it('ends the longest of several outages only', () => {
    const { b } = play({}, (a, _, nats) => {
      nats.host('b').cutOff(100);
      nats.restart(20);
      for (const ms of [50, 150]) at(ms, () => a.tell('b', ms));
    });
    expect(b).toEqual(['reconnected at 110', '150 at 160']);
  });

  it('lets nobody connect while the server is down', () => {
    let late: Host | undefined;
    play({}, (_a, _b, nats) => {
      nats.restart(100);
      late = join(nats, 'late');
    });
    expect(late?.events).toEqual(['connected at 110']);
  });

  it('leaves no timer of a closed connection', () => {
    const events = play({ lose: 1 }, (a, _, nats) => {
      a.stream().info(() => a.note('answered'));
      nats.host('a').cutOff(1_000);
      a.close(() => a.note('closed'));
    });
    expect(events).toMatchObject({ a: ['closed at 10'], endedAt: 10 });
  });

  it('reserves no more than storageBytes', () => {
    const { a } = play({ storageBytes: 150 }, (a, _, nats) => {
      const create = (name: string) => a.stream(name).create(LIMITS, (...[fault]) => a.note(fault?.kind ?? name));
      ['S', 'T'].map(create);
      at(1, nats.deleteStreams);
      at(2, () => create('T'));
    });
    expect(a).toEqual(['S at 10', 'full at 10', 'T at 12']);
  });

  it('names what is wrong', () => {
    expect(() => inlineNats({ lose: 2 })).toThrow('lose must be a probability from 0 to 1, or a function: got 2');
    const { a, nats } = play({ delay: () => -1 }, (a) => a.tell('b', 1));
    expect(a).toEqual([expect.stringContaining('OptionError: delay() must be a number of milliseconds')]);
    expect(() => nats.host('c')).toThrow('name must be that of a running host (b): got "c"');
    expect(() => nats.controller()).toThrow('index must be that of a running controller (there are 0)');
    expect(() => nats.restart(-1)).toThrow('ms must be a number of milliseconds');
  });
});
