import type { NatsConnection } from '@nats-io/transport-node';
import { expect, it, onTestFinished, vi } from 'vitest';
import { connectBroker } from '../../support/nats/broker.js';

/** A reader from 1 on, with the real JetStream client, on a connection whose server only answers requests. */
async function reading(answerMs = 1) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const listeners = new Map<string, (error: null, message: object) => void>();
  const starts: number[] = [];
  let inbox = '';
  const server: { error?: object | undefined } = {};
  const tell = (subject: string, message: object): void =>
    (listeners.get(subject) ?? listeners.get(subject.replace(/[^.]+$/, '*')))?.(null, { subject, ...message });
  const nc = {
    options: {},
    info: { version: '2.10.27', jetstream: true, max_payload: 2 ** 20 },
    features: { get: () => ({ ok: true }) },
    getServer: () => 'fake',
    isClosed: () => false,
    flush: async () => undefined,
    status: () => ({ stop() {}, [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => undefined) }) }),
    subscribe(subject: string, { callback }: { callback: () => void }) {
      listeners.set(subject, callback);
      const closed = new Promise(() => undefined);
      return { closed, getSubject: () => subject, unsubscribe: () => listeners.delete(subject) };
    },
    publish(subject: string, body: Uint8Array, { reply }: { reply: string }) {
      if (subject.includes('MSG.NEXT')) inbox = reply;
      if (subject.includes('MSG.NEXT') || subject.includes('DELETE')) return;
      const { config = {} } = JSON.parse(Buffer.from(body).toString() || '{}');
      if (config.name) starts.push(config.opt_start_seq);
      const data = Buffer.from(
        JSON.stringify({ name: config.name, stream_name: 's', config, state: {}, ...(config.name && server) }),
      );
      setTimeout(() => tell(reply, { data }), answerMs);
    },
  };
  const { broker, leave } = connectBroker(nc as unknown as NatsConnection);
  const stream = (await broker).stream('s', 'test.s');
  const seen: number[] = [];
  stream.follow(1, (sequence) => seen.push(sequence));
  while (!inbox) await vi.advanceTimersByTimeAsync(1);
  return {
    server,
    starts,
    stream,
    seen,
    leave,
    listeners,
    deliver: (sequence: number, number: number) =>
      tell(inbox, { subject: 'test.s', reply: `$JS.ACK.s.c.1.${sequence}.${number}.0.0`, data: new Uint8Array(1) }),
    beat: (sent: number) =>
      tell(inbox, { headers: { code: 100, description: 'Idle Heartbeat', get: () => `${sent}` } }),
  };
}

it('an idle stream keeps its consumer, also after the event loop was blocked', async () => {
  const { starts, beat } = await reading();
  for (let beats = 0; beats < 100; beats++) {
    if (beats === 50) vi.setSystemTime(Date.now() + 60_000);
    await vi.advanceTimersByTimeAsync(500);
    beat(0);
  }
  expect(starts).toEqual([1]);
});

it.each(['a silence', 'a heartbeat that shows a loss', 'a gap'])('a new consumer goes on after %s', async (doubt) => {
  const { starts, deliver, beat, seen } = await reading();
  deliver(1, 1);
  if (doubt === 'a gap') deliver(3, 2);
  else if (doubt !== 'a silence') beat(2);
  await vi.advanceTimersByTimeAsync(doubt === 'a silence' ? 2_000 : 500);
  expect(starts).toEqual([1, 2]);
  deliver(2, 1);
  await vi.advanceTimersByTimeAsync(1);
  expect(seen).toEqual([1, 2]);
});

it('says once that it waits if the server creates no consumer, and then goes on', async () => {
  const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  onTestFinished(() => emitWarning.mockRestore());
  const { server, deliver, seen } = await reading();
  server.error = { code: 400, err_code: 10005, description: 'no suitable peers for placement' };
  await vi.advanceTimersByTimeAsync(8_000);
  expect(emitWarning).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(60_000);
  server.error = undefined;
  await vi.advanceTimersByTimeAsync(500);
  deliver(1, 1);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(seen).toEqual([1]);
  expect(emitWarning.mock.calls.map(([text]) => String(text))).toEqual([
    expect.stringMatching(/stream s,.*no suitable peers/),
  ]);
});

it('a message that is ahead of a slow answer ends the doubt', async () => {
  const { starts, deliver } = await reading(1_000);
  await vi.advanceTimersByTimeAsync(2_000);
  deliver(1, 1);
  await vi.advanceTimersByTimeAsync(1_400);
  expect(starts).toEqual([1]);
});

it('a message does not overtake an answer that came before it', async () => {
  const { stream, seen, deliver } = await reading();
  const seenAtAnswer = new Promise((resolve) => stream.info(() => resolve([...seen])));
  vi.advanceTimersByTime(1);
  deliver(1, 1);
  expect(await seenAtAnswer).toEqual([]);
});

it('leaves no timer and no subscription on a connection that was given', async () => {
  const { leave, listeners } = await reading();
  await vi.advanceTimersByTimeAsync(1_100);
  await leave();
  expect([vi.getTimerCount(), listeners.size]).toEqual([0, 0]);
});
