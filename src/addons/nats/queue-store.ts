import { Buffer } from 'node:buffer';
import type { Consumer, ConsumerConfig, JsMsg, StoredMsg, StreamConfig } from '@nats-io/jetstream';
import type { MsgHdrs } from '@nats-io/transport-node';
import { headers } from '#nats-client';
import { warn } from '#platform';
import { OptionError } from '../../base/errors/error-classes.js';
import { ConnectionError } from './nats-errors.js';
import { type Clients, type QueueLink, REQUEST_MS } from './queue-link.js';
import type { CheckedQueue } from './queue-options.js';
import type { QueueCounts, QueueDeadLetter } from './queue-types.js';

/** The shortest fetch that the client allows. */
export const FETCH_MS = 1_000;
const DEFAULT_ACK_WAIT_MS = 10_000;
const NANOS_PER_MS = 1e6;
const SLOW_BYTES_PER_MS = 250;
/** What a task leaves free of `max_payload`, for its id and for the error that it has as a dead letter. */
const HEADER_BYTES = 4_096;
const UNSTORED_MS = 250;
const FAILURE = 'Rearguard-Failure';
const SUBJECT = 'Rearguard-Subject';
const NO_SUCH_MESSAGE = /no message found|sequence \d+ not found|stream store EOF/i;

type Failure = Pick<QueueDeadLetter<unknown>, 'error' | 'deliveries'>;

/** The time tells messages apart if their stream was created again. */
export const idOf = ({ info }: JsMsg): string => `${info.streamSequence}-${info.timestampNanos}`;

const unlessMissing = <V>(request: Promise<V>): Promise<V | undefined> =>
  request.catch((error: Error) => (/^(Stream|Consumer)NotFound/.test(error.name) ? undefined : Promise.reject(error)));

/** What a queue keeps on the server. Whatever is missing is created, at first and after each failure. */
export class QueueStore {
  private readonly link: QueueLink;
  private readonly options: CheckedQueue;
  private readonly deadStream: string;
  private readonly deadSubject: string;
  private readonly checks = new Map<string, Promise<void>>();
  private readonly seen = new Set<string>();
  /** The subjects of the stream of tasks. A mirror has none. */
  private subjects: string[] = [];
  private lacksSubject = false;
  private transform: StreamConfig['subject_transform'];

  constructor(link: QueueLink) {
    this.link = link;
    this.options = link.options;
    this.deadStream = `RG_${link.options.name}_DEAD`;
    this.deadSubject = `rg.${link.options.name}.dead`;
  }

  /** The id makes it safe to send a task again. `from` has the headers of the dead letter that it was. */
  add(body: Uint8Array | string, msgID: string, signal?: AbortSignal, from?: MsgHdrs): Promise<void> {
    const { stream } = this.options;
    const publish = async (clients: Clients, hasFailed: boolean): Promise<void> => {
      if (hasFailed || !this.seen.has(stream) || this.lacksSubject) await this.ensureTasks(clients);
      const had = from?.get(SUBJECT);
      const subject = had && had !== this.storedAs(this.options.subject) ? had : this.options.subject;
      if (subject === this.options.subject) this.checkSubject();
      // Any consumer may write a dead letter, so its subject must not lead out of the stream.
      else if (/\s/.test(subject) || this.storedAs(subject) !== subject)
        throw new OptionError(
          'stream',
          stream,
          `to retry this dead letter, give openNatsQueue the stream that stores ${subject} as it is published: got "${stream}". Or publish its bytes yourself, and remove it`,
        );
      const [size, most] = [Buffer.byteLength(body), (clients.nc.info?.max_payload ?? Infinity) - HEADER_BYTES];
      if (!from && size > most)
        throw new RangeError(`a task has ${size} bytes: the max_payload of the server allows ${most}, beside headers`);
      await publishFitting(clients, subject, body, msgID, ownHeaders(from));
    };
    return this.link.ask('add a task to', publish, signal);
  }

  /** @throws ConnectionError: the consumer exists, and could lose or strand messages. */
  async consumer(
    clients: Clients,
  ): Promise<{ handle: Consumer; ackWait: number; maxBatch: number; maxFetchMs: number }> {
    const { stream, consumer, subject, ackWait } = this.options;
    const { js, jsm } = clients;
    await Promise.all([this.ensureTasks(clients), this.ensureDead(clients)]);
    const found = await unlessMissing(jsm.consumers.info(stream, consumer));
    if (!found) this.checkSubject();
    const stored = this.storedAs(subject);
    if (!found && stored && stored !== subject)
      throw new ConnectionError(
        `the stream ${stream} changes the subject ${subject} to ${stored}: create the consumer ${consumer} yourself`,
      );
    const info =
      found ??
      (await jsm.consumers.add(stream, {
        durable_name: consumer,
        filter_subject: subject,
        ack_policy: 'explicit',
        ack_wait: Math.round((ackWait ?? DEFAULT_ACK_WAIT_MS) * NANOS_PER_MS),
        // Each of these limits counts for all processes together, and at `max_deliver` a message would just stay.
        max_ack_pending: -1,
        max_waiting: 65_536,
        max_deliver: -1,
      }));
    const flaw = flawOf(info.config, stored === subject ? subject : undefined);
    if (flaw) throw new ConnectionError(`the consumer ${consumer} of the stream ${stream} must ${flaw}`);
    const actual = (info.config.ack_wait as number) / NANOS_PER_MS;
    if (ackWait !== undefined && Math.abs(ackWait - actual) > 1 && !this.seen.has(`${stream}.${consumer}`))
      warn(`ackWait ${ackWait} has no effect: the consumer ${consumer} of ${stream} exists, with ${actual} ms`);
    this.seen.add(`${stream}.${consumer}`);
    return {
      handle: js.consumers.getConsumerFromInfo(info),
      ackWait: actual,
      maxBatch: info.config.max_batch || Infinity,
      maxFetchMs: Math.floor((info.config.max_expires || Infinity) / NANOS_PER_MS),
    };
  }

  counts(): Promise<QueueCounts> {
    const { stream, consumer } = this.options;
    const count = async ({ jsm }: Clients, name: string, subject: string): Promise<number> =>
      (await jsm.streams.info(name, { subjects_filter: subject })).state.subjects?.[subject] ?? 0;
    return this.askDead('count the tasks of', async (clients) => {
      await this.ensureTasks(clients);
      const info = await unlessMissing(clients.jsm.consumers.info(stream, consumer));
      return {
        waiting: info?.num_pending ?? (await count(clients, stream, this.options.subject)),
        held: info?.num_ack_pending ?? 0,
        dead: await count(clients, this.deadStream, this.deadSubject),
      };
    });
  }

  /** Stores a copy of a message as a dead letter. */
  async addDead(message: JsMsg, { error, deliveries }: Failure): Promise<void> {
    const all = ownHeaders(message.headers);
    const text = JSON.stringify({ error: { name: error.name, message: error.message.slice(0, 1_000) }, deliveries });
    all.set(FAILURE, text);
    all.set(SUBJECT, message.subject);
    await this.askDead('store a dead letter of', (clients) =>
      publishFitting(clients, this.deadSubject, message.data, idOf(message), all),
    );
  }

  async *dead(): AsyncIterable<Omit<QueueDeadLetter<unknown>, 'data'>> {
    const what = 'read the dead letters of';
    const { state } = await this.askDead(what, ({ jsm }) => jsm.streams.info(this.deadStream));
    for (let seq = 1; seq <= state.last_seq; ) {
      const query = { seq, next_by_subj: this.deadSubject };
      const stored = await this.askDead(what, ({ jsm }) => jsm.streams.getMessage(this.deadStream, query));
      if (!stored || stored.seq > state.last_seq) return;
      seq = stored.seq + 1;
      yield this.letterOf(stored);
    }
  }

  /** Records that a message is about to run alone. Returns false if it has done so before, and never come to an end. */
  async beginTrial(message: JsMsg): Promise<boolean> {
    const subject = this.trialSubject(message);
    const what = 'record an attempt in';
    if (await this.askDead(what, ({ jsm }) => jsm.streams.getMessage(this.deadStream, { last_by_subj: subject })))
      return false;
    await this.askDead(what, ({ js }) => js.publish(subject));
    return true;
  }

  async endTrial(message: JsMsg): Promise<void> {
    const filter = this.trialSubject(message);
    await this.askDead('record an attempt in', ({ jsm }) => jsm.streams.purge(this.deadStream, { filter }));
  }

  private trialSubject(message: JsMsg): string {
    return `rg.${this.options.name}.trial.${idOf(message)}`;
  }

  private letterOf({ seq, data, header, timestamp }: StoredMsg): Omit<QueueDeadLetter<unknown>, 'data'> {
    const remove = (): Promise<void> =>
      this.askDead('remove a dead letter of', async ({ jsm }) => {
        await jsm.streams.deleteMessage(this.deadStream, seq, false).catch((error: Error) => {
          if (!NO_SUCH_MESSAGE.test(error.message)) throw error;
        });
      });
    const retry = (): Promise<void> =>
      this.add(data, `${seq}-${timestamp}`, undefined, header ?? headers()).then(remove);
    return { ...failureOf(header), bytes: data, remove, retry };
  }

  private askDead<V>(what: string, request: (clients: Clients) => Promise<V>): Promise<V> {
    return this.link.ask(what, async (clients, hasFailed) => {
      if (hasFailed || !this.seen.has(this.deadStream)) await this.ensureDead(clients);
      return request(clients);
    });
  }

  private ensureTasks(clients: Clients): Promise<void> {
    const { stream, subject } = this.options;
    return this.ensure(clients, stream, { subjects: [subject], retention: 'workqueue', discard: 'new' });
  }

  /** Returns the subject, or its pattern, that the stream gives a message. Undefined if it does not listen to it. */
  private storedAs(subject: string): string | undefined {
    if (!anyCovers(this.subjects, subject)) return undefined;
    return this.transform && covers(this.transform.src || '>', subject) ? this.transform.dest : subject;
  }

  /** The server does not mind: tasks would go to no stream or to another, and a new consumer would get none. */
  private checkSubject(): void {
    const { stream, subject } = this.options;
    if (!this.lacksSubject) return;
    const allowed = `one that the stream ${stream} stores (${this.subjects.join(', ')})`;
    throw new OptionError('subject', subject, `subject must be ${allowed}: got "${subject}"`);
  }

  private ensureDead(clients: Clients): Promise<void> {
    const subjects = [this.deadSubject, `rg.${this.options.name}.trial.*`];
    return this.ensure(clients, this.deadStream, { subjects, discard: 'new' });
  }

  /** Calls that overlap share one request. */
  private ensure({ jsm }: Clients, name: string, config: Partial<StreamConfig>): Promise<void> {
    const { replicas, stream, subject } = this.options;
    const check = async (): Promise<void> => {
      const found = await unlessMissing(jsm.streams.info(name));
      const info = found ?? (await jsm.streams.add({ ...config, name, num_replicas: replicas }));
      // A cluster that has just started may deny a stream that it has.
      if (!found && this.seen.has(name) && info.state.last_seq === 0)
        warn(`the stream ${name} was gone, with all that it held: it was created again`);
      if (!this.seen.has(name) && info.config.num_replicas < replicas)
        warn(`replicas ${replicas} has no effect: the stream ${name} exists, with ${info.config.num_replicas}`);
      this.seen.add(name);
      if (name !== stream) return;
      this.subjects = info.config.subjects ?? [];
      this.transform = info.config.subject_transform;
      this.lacksSubject = this.subjects.length > 0 && !anyCovers(this.subjects, subject);
    };
    const pending = this.checks.get(name) ?? check().finally(() => this.checks.delete(name));
    this.checks.set(name, pending);
    return pending;
  }
}

const anyCovers = (patterns: string[], subject: string): boolean => patterns.some((each) => covers(each, subject));

function covers(pattern: string, subject: string): boolean {
  const [wanted, given] = [pattern.split('.'), subject.split('.')];
  const fits = wanted.at(-1) === '>' ? given.length >= wanted.length : given.length === wanted.length;
  return fits && wanted.every((token, at) => token === given[at] || token === '*' || token === '>');
}

/** What another publisher has sent may leave no room for headers. Then it goes alone. */
async function publishFitting(
  { js }: Clients,
  subject: string,
  body: Uint8Array | string,
  msgID: string,
  all: MsgHdrs,
): Promise<void> {
  const timeout = REQUEST_MS + Math.ceil(body.length / SLOW_BYTES_PER_MS);
  const publish = (more: { msgID?: string; headers: MsgHdrs }) =>
    js
      .publish(subject, body, { ...more, timeout })
      .catch((cause: Error) =>
        /max_payload/.test(cause.message) ? js.publish(subject, body, { timeout }) : Promise.reject(cause),
      );
  // A cluster of nats-server 2.10 confirms a repeated id with the sequence 0 while the first message is not stored.
  for (let waitedMs = 0; waitedMs < REQUEST_MS; waitedMs += UNSTORED_MS) {
    if ((await publish({ msgID, headers: all })).seq > 0) return;
    await new Promise((resolve) => setTimeout(resolve, UNSTORED_MS));
  }
  // It may never be, and the id stays taken.
  all.delete('Nats-Msg-Id');
  await publish({ headers: all });
}

function flawOf(config: ConsumerConfig, subject: string | undefined): string | undefined {
  const { deliver_subject, ack_policy, max_deliver = -1, headers_only, max_expires } = config;
  const filters = config.filter_subjects ?? [config.filter_subject || '>'];
  if (deliver_subject || headers_only) return 'be a pull consumer of whole messages';
  if (ack_policy !== 'explicit') return `have the ack_policy explicit: got ${ack_policy}`;
  if (max_deliver > 0)
    return `have no max_deliver, at which messages are stranded: got ${max_deliver}. Use maxDeliveries`;
  if (max_expires && max_expires < FETCH_MS * NANOS_PER_MS)
    return `have a max_expires of at least ${FETCH_MS} ms: got ${max_expires / NANOS_PER_MS} ms`;
  if (subject && !anyCovers(filters, subject))
    return `take the subject ${subject}: it takes only ${filters.join(', ')}. Give the option consumer another name`;
  return undefined;
}

/** Copies the headers of a publisher, without those that tell the server what to do. */
function ownHeaders(from: MsgHdrs | undefined): MsgHdrs {
  const copy = headers();
  for (const [name, values] of from ?? [])
    if (!/^nats-/i.test(name) && name !== FAILURE && name !== SUBJECT)
      for (const value of values) copy.append(name, value);
  return copy;
}

function failureOf(header: MsgHdrs | undefined): Failure {
  try {
    const { error, deliveries } = JSON.parse(header?.get(FAILURE) ?? '');
    return { error: { name: String(error.name), message: String(error.message) }, deliveries: Number(deliveries) };
  } catch {
    return { error: { name: 'Error', message: 'the message left no room for its error' }, deliveries: 0 };
  }
}
