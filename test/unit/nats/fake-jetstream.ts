import { headers, type MsgHdrs, type NatsConnection } from '@nats-io/transport-node';

interface Stored {
  readonly seq: number;
  readonly subject: string;
  readonly data: Uint8Array;
  readonly header: MsgHdrs;
  deliveries: number;
  /** When it may be delivered again. */
  dueAt: number;
}

const named = (name: string): Error => Object.assign(new Error(name), { name });
const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** As much of JetStream as one queue needs, on the timers of the test. It is the connection and both of its clients. */
export function fakeJetStream() {
  const streams = new Map<string, { config: { subjects: string[] }; messages: Stored[] }>();
  let consumer: { ack_wait: number; max_expires?: number } | undefined;
  let last = 0;
  const state = { isDown: false, fetches: [] as number[], streams };
  const answer = async <V>(make: () => V): Promise<V> => {
    await pause(state.isDown ? 3_000 : 1);
    if (state.isDown) throw named('TimeoutError');
    return make();
  };
  const messagesOf = (name: string): Stored[] => {
    const stream = streams.get(name);
    if (!stream) throw named('StreamNotFoundError');
    return stream.messages;
  };
  const remove = (name: string, isMeant: (stored: Stored) => boolean): void => {
    const stream = streams.get(name);
    if (stream) stream.messages = stream.messages.filter((stored) => !isMeant(stored));
  };
  const streamInfo = (name: string, { subjects_filter: subject = '' } = {}) => ({
    config: streams.get(name)?.config,
    state: { last_seq: last, subjects: { [subject]: messagesOf(name).filter((m) => m.subject === subject).length } },
  });
  const consumerInfo = (stream: string) => {
    if (!consumer) throw named('ConsumerNotFoundError');
    const num_pending = messagesOf(stream).filter(({ deliveries }) => deliveries === 0).length;
    return { stream, config: consumer, num_pending, num_ack_pending: messagesOf(stream).length - num_pending };
  };
  const deliver = (stream: string, stored: Stored) => {
    const working = () => Object.assign(stored, { dueAt: Date.now() + (consumer?.ack_wait ?? 0) / 1e6 });
    working();
    return {
      ...stored,
      info: { streamSequence: stored.seq, timestampNanos: 0, deliveryCount: ++stored.deliveries },
      working: () => state.isDown || working(),
      ack: () => state.isDown || remove(stream, (each) => each === stored),
      nak: () => state.isDown || Object.assign(stored, { dueAt: 0 }),
    };
  };
  async function* fetch(stream: string, count: number, expires: number) {
    if (expires * 1e6 > (consumer?.max_expires ?? Infinity)) throw named('JetStreamStatusError');
    state.fetches.push(count);
    for (let left = count, waited = 0; left > 0 && waited < 1_000; waited += 10) {
      await pause(10);
      if (state.isDown) throw named('JetStreamError');
      const due = messagesOf(stream).filter(({ dueAt }) => dueAt <= Date.now());
      const batch = due.slice(0, left).map((stored) => deliver(stream, stored));
      left -= batch.length;
      yield* batch;
    }
  }
  const js = {
    publish: (subject: string, body: string | Uint8Array = '', options: { headers?: MsgHdrs } = {}) =>
      answer(() => {
        const stream = [...streams.values()].find(({ config }) =>
          config.subjects.some((s) => subject.startsWith(s.replace('*', ''))),
        );
        if (!stream) throw named('JetStreamNotEnabled');
        const header = options.headers ?? headers();
        stream.messages.push({ seq: ++last, subject, data: Buffer.from(body), header, deliveries: 0, dueAt: 0 });
        return { seq: last };
      }),
    consumers: {
      getConsumerFromInfo: ({ stream }: { stream: string }) => ({
        fetch: async (pull: { max_messages: number; expires: number }) =>
          fetch(stream, pull.max_messages, pull.expires),
        info: () => answer(() => consumerInfo(stream)),
      }),
    },
  };
  const jsm = {
    streams: {
      info: (name: string, options?: object) => answer(() => streamInfo(name, options)),
      add: (config: { name: string; subjects: string[] }) =>
        answer(() => {
          streams.set(config.name, { config, messages: [] });
          return { config, state: { last_seq: 0 } };
        }),
      getMessage: (name: string, { seq = 0, next_by_subj = '', last_by_subj = '' }) =>
        answer(() => messagesOf(name).find((m) => m.seq >= seq && m.subject === (next_by_subj || last_by_subj))),
      deleteMessage: (name: string, seq: number) => answer(() => remove(name, (m) => m.seq === seq)),
      purge: (name: string, { filter = '' }) => answer(() => remove(name, (m) => m.subject === filter)),
    },
    consumers: {
      info: (stream: string) => answer(() => consumerInfo(stream)),
      add: (stream: string, config: { ack_wait: number }) =>
        answer(() => {
          consumer = config;
          return consumerInfo(stream);
        }),
    },
  };
  const connection = {
    js,
    jsm,
    publish: () => undefined,
    flush: async () => undefined,
    close: async () => undefined,
    getServer: () => 'fake:4222',
    isClosed: () => false,
    isDraining: () => false,
    status: () => Object.assign((async function* () {})(), { stop: () => undefined }),
  };
  return Object.assign(state, { js, jsm, connection: connection as unknown as NatsConnection });
}
