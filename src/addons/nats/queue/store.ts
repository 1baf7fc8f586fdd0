import { Buffer } from 'node:buffer';
import type { ConsumerInfo, StoredMsg } from '@nats-io/jetstream';
import type { MsgHdrs } from '@nats-io/transport-node';
import { nuid } from '#nats-client';
import { warn } from '#platform';
import { OptionError } from '../../../base/errors/error-classes.js';
import { type Clients, Connection } from '../connection.js';
import { ConnectionError } from '../errors.js';
import type { Lease } from '../lease.js';
import {
  ensureConsumer,
  ManagedStream,
  maxBodyBytes,
  NANOS_PER_MS,
  publish,
  publishTimeout,
  unlessMissing,
} from '../streams.js';
import { checkSubject, storedAs, unmetRequirement } from './config-checks.js';
import { deadLetterHeaders, type LetterError, parseFailure, SUBJECT_HEADER, userHeaders } from './dead-letters.js';
import type { CheckedQueue } from './options.js';
import type { QueueCounts, QueueDeadLetter } from './types.js';

const NO_SUCH_MESSAGE = /no message found|sequence \d+ not found|stream store EOF/i;

/** Why a task was redelivered. The server only counts deliveries, whether they ended in a failure or a shutdown. */
export interface TaskHistory {
  /** The number of failed attempts of the solver. */
  readonly attempts: number;
  /** The number of deliveries that do not count towards `maxDeliveries`. */
  readonly exemptDeliveries: number;
  /** The number of times that `mapAsync` or a `for await` loop failed on its result. */
  readonly consumerFailures: number;
  /** If a delivery finds this set, the previous consumer died while it ran only this task. */
  readonly isRunningAlone: boolean;
}

/** The state of a queue on the server: one stream of tasks, and one of dead letters and task histories. */
export class QueueStore {
  readonly options: CheckedQueue;
  readonly connection: Connection;
  private readonly tasks: ManagedStream;
  private readonly dead: ManagedStream;
  private readonly deadSubject: string;
  private isSubjectChecked = false;
  private isAckWaitChecked = false;

  constructor(options: CheckedQueue) {
    const { connection, name, stream, subject, replicas } = options;
    const shared = { discard: 'new', num_replicas: replicas } as const;
    this.options = options;
    this.connection = new Connection(connection, `the queue ${name}`);
    this.deadSubject = `rg.${name}.dead`;
    this.tasks = new ManagedStream(this.connection, {
      ...shared,
      name: stream,
      subjects: [subject],
      retention: 'workqueue',
    });
    this.dead = new ManagedStream(this.connection, {
      ...shared,
      name: `RG_${name}_DEAD`,
      subjects: [this.deadSubject, this.historySubject('*')],
    });
  }

  add(body: Uint8Array | string, id: string = nuid.next(), signal?: AbortSignal): Promise<void> {
    const { subject } = this.options;
    const send = async (clients: Clients, isRetry: boolean): Promise<void> => {
      if (isRetry || !this.isSubjectChecked) checkSubject(await this.tasks.ensure(clients), subject);
      this.isSubjectChecked = true;
      const [size, limit] = [Buffer.byteLength(body), maxBodyBytes(clients)];
      if (size > limit)
        throw new RangeError(`a task has ${size} bytes: the max_payload of the server allows ${limit}, plus headers`);
      await publish(clients, subject, body, id);
    };
    return this.connection.request('add a task to', send, signal);
  }

  /** @throws ConnectionError: the consumer could lose or strand messages. */
  async ensureConsumer(clients: Clients): Promise<ConsumerInfo> {
    const { stream, consumer, subject, ackWait } = this.options;
    const [config] = await Promise.all([this.tasks.ensure(clients), this.dead.ensure(clients)]);
    const stored = storedAs(config, subject);
    if (stored !== subject && !(await unlessMissing(clients.jsm.consumers.info(stream, consumer)))) {
      checkSubject(config, subject);
      if (stored)
        throw new ConnectionError(
          `the stream ${stream} changes the subject ${subject} to ${stored}: create the consumer ${consumer} yourself`,
        );
    }
    const info = await ensureConsumer(clients, stream, { durable_name: consumer, filter_subject: subject }, ackWait);
    const requirement = unmetRequirement(info.config, stored === subject ? subject : undefined);
    if (requirement) throw new ConnectionError(`the consumer ${consumer} of the stream ${stream} must ${requirement}`);
    const actual = (info.config.ack_wait as number) / NANOS_PER_MS;
    if (!this.isAckWaitChecked && ackWait !== undefined && Math.abs(ackWait - actual) > 1)
      warn(`ackWait ${ackWait} has no effect: the consumer ${consumer} of ${stream} exists, with ${actual} ms`);
    this.isAckWaitChecked = true;
    return info;
  }

  counts(): Promise<QueueCounts> {
    const { stream, consumer } = this.options;
    const count = async ({ jsm }: Clients, name: string, subject: string): Promise<number> =>
      (await jsm.streams.info(name, { subjects_filter: subject })).state.subjects?.[subject] ?? 0;
    return this.dead.request('count the tasks of', async (clients) => {
      await this.tasks.ensure(clients);
      const info = await unlessMissing(clients.jsm.consumers.info(stream, consumer));
      return {
        waiting: info?.num_pending ?? (await count(clients, stream, this.options.subject)),
        active: info?.num_ack_pending ?? 0,
        dead: await count(clients, this.dead.name, this.deadSubject),
      };
    });
  }

  async readHistory({ id }: Lease): Promise<TaskHistory | undefined> {
    const query = { last_by_subj: this.historySubject(id) };
    const stored = await this.dead.request('read the attempts of a task of', ({ jsm }) =>
      jsm.streams.getMessage(this.dead.name, query),
    );
    return stored?.data.length ? JSON.parse(new TextDecoder().decode(stored.data)) : undefined;
  }

  async writeHistory({ id }: Lease, history: TaskHistory): Promise<void> {
    await this.dead.request('record an attempt in', ({ js }) =>
      js.publish(this.historySubject(id), JSON.stringify(history)),
    );
  }

  async deleteHistory({ id }: Lease): Promise<void> {
    const filter = this.historySubject(id);
    await this.dead.request('record an attempt in', ({ jsm }) => jsm.streams.purge(this.dead.name, { filter }));
  }

  addDeadLetter(lease: Lease, error: LetterError): Promise<void> {
    return this.dead.request('store a dead letter of', (clients) =>
      publishCopy(clients, this.deadSubject, lease.data, lease.id, deadLetterHeaders(lease, error)),
    );
  }

  async *deadLetters(): AsyncIterable<Omit<QueueDeadLetter<unknown>, 'data'>> {
    const { dead } = this;
    const action = 'read the dead letters of';
    const { state } = await dead.request(action, ({ jsm }) => jsm.streams.info(dead.name));
    for (let seq = 1; seq <= state.last_seq; ) {
      const query = { seq, next_by_subj: this.deadSubject };
      const letter = await dead.request(action, ({ jsm }) => jsm.streams.getMessage(dead.name, query));
      if (!letter || letter.seq > state.last_seq) return;
      seq = letter.seq + 1;
      const remove = (): Promise<void> => this.remove(letter);
      yield {
        ...parseFailure(letter.header),
        bytes: letter.data,
        remove,
        retry: () => this.republish(letter).then(remove),
      };
    }
  }

  private remove({ seq }: StoredMsg): Promise<void> {
    return this.dead.request('remove a dead letter of', async ({ jsm }) => {
      await jsm.streams.deleteMessage(this.dead.name, seq, false).catch((error: Error) => {
        if (!NO_SUCH_MESSAGE.test(error.message)) throw error;
      });
    });
  }

  private republish({ seq, data, header, timestamp }: StoredMsg): Promise<void> {
    const { stream, subject: defaultSubject } = this.options;
    return this.connection.request('add a task to', async (clients) => {
      const config = await this.tasks.ensure(clients);
      const original = header?.get(SUBJECT_HEADER);
      const subject = original && original !== storedAs(config, defaultSubject) ? original : defaultSubject;
      if (subject === defaultSubject) checkSubject(config, subject);
      // Any consumer may write a dead letter, so its subject must not lead out of the stream.
      else if (/\s/.test(subject) || storedAs(config, subject) !== subject)
        throw new OptionError(
          'stream',
          stream,
          `to retry this dead letter, give createNatsQueue the stream that stores ${subject} as it is published: got "${stream}". Or publish its bytes yourself, and remove it`,
        );
      await publishCopy(clients, subject, data, `${seq}-${timestamp}`, userHeaders(header));
    });
  }

  private historySubject(id: string): string {
    return `rg.${this.options.name}.trial.${id}`;
  }
}

/** A message from another publisher may leave no room for headers. Its copy then goes without them. */
async function publishCopy(
  clients: Clients,
  subject: string,
  body: Uint8Array,
  id: string,
  headers: MsgHdrs,
): Promise<void> {
  try {
    await publish(clients, subject, body, id, headers);
  } catch (error) {
    if (!/max_payload/.test((error as Error).message)) throw error;
    await clients.js.publish(subject, body, { timeout: publishTimeout(body) });
  }
}
