import type { StreamInfo as InfoAnswer, JetStreamClient, JetStreamManager } from '@nats-io/jetstream';
import type { BrokerStream, Reply, StreamFault, StreamInfo, StreamLimits } from '../../../base/contract/broker.js';
import type { JetStreamRequests } from './jetstream-requests.js';

const NANOS_PER_MS = 1e6;
/** What a stream that wants no limit asks for, one after the other, in an account that demands one. */
const DEMANDED_BYTES = [2 ** 28, 2 ** 25, 2 ** 22];

/** The JetStream client of one broker. */
export interface JetStream {
  readonly requests: JetStreamRequests;
  readonly manager: JetStreamManager;
  readonly client: JetStreamClient;
}

/** As `Broker.stream` takes them. */
export interface StreamNames {
  readonly name: string;
  readonly subject: string;
  readonly subjects: string | undefined;
}

const infoOf = ({ created, config, state }: InfoAnswer): StreamInfo => ({
  created,
  first: state.first_seq,
  last: state.last_seq,
  maxBytes: config.max_bytes < 0 ? Number.POSITIVE_INFINITY : config.max_bytes,
  readers: state.consumer_count,
});

/**
 * A stream that is created while its namesake is being deleted can take over the files of that one, and lose them a
 * moment later. Its messages are then older than itself. In a cluster that proves nothing, because clocks differ.
 */
const hasOldMessages = ({ created, cluster, state }: InfoAnswer): boolean =>
  // Without their Z, times in UTC compare as texts, to the nanosecond.
  !cluster?.name && state.last_seq > 0 && state.last_ts.slice(0, -1) < created.slice(0, -1);

const BEING_DELETED: StreamFault = { kind: 'unavailable', message: 'an earlier stream of this name is being deleted' };

/** Without a quorum, a server answers for a stream that can store nothing. */
const NO_LEADER: StreamFault = { kind: 'unavailable', message: 'it has no leader: too few servers are up' };

const nothing = (): undefined => undefined;

/** A stream of JetStream, in files. When it is full it refuses new messages. */
export function natsStream(
  { requests, manager: { streams }, client }: JetStream,
  { name, subject, subjects }: StreamNames,
): Omit<BrokerStream, 'follow'> {
  const info: BrokerStream['info'] = (reply) =>
    requests.ask(streams.info(name), (...[fault, answer]) => {
      if (fault) reply(fault);
      else if (answer.cluster?.name && !answer.cluster.leader) reply(NO_LEADER);
      else reply(undefined, infoOf(answer));
    });

  const remove = (reply: Reply<undefined>): void => requests.ask(streams.delete(name).then(nothing), reply);

  const add = (limits: StreamLimits, reply: Reply<StreamInfo>, [maxBytes, ...smaller]: number[]): void => {
    const added = streams.add({
      name,
      subjects: [subjects ?? subject],
      storage: 'file',
      retention: 'limits',
      discard: 'new',
      max_bytes: maxBytes as number,
      max_age: (limits.maxAgeMs ?? 0) * NANOS_PER_MS,
      num_replicas: limits.replicas,
    });
    requests.ask(added, (...[fault, answer]) => {
      if (!fault) return hasOldMessages(answer) ? remove(() => reply(BEING_DELETED)) : reply(undefined, infoOf(answer));
      if (fault.kind === 'unavailable') return reply(fault);
      const isTooLarge = maxBytes === -1 ? /max bytes/i.test(fault.message) : fault.kind === 'full';
      if (isTooLarge && smaller.length > 0) return add(limits, reply, smaller);
      // Somebody else may have been faster, and has taken the name or the room.
      const failure = fault.kind === 'conflict' ? { ...fault, kind: 'unavailable' as const } : fault;
      info((...[again, found]) => (again ? reply(failure) : reply(undefined, found)));
    });
  };

  return {
    name,
    info,
    // Look first: the server would ask for the room of a stream that exists a second time.
    create(limits, reply) {
      const sizes = Number.isFinite(limits.maxBytes) ? [limits.maxBytes] : [-1, ...DEMANDED_BYTES];
      info((...answer) => (answer[0]?.kind === 'missing' ? add(limits, reply, sizes) : reply(...answer)));
    },
    append(bytes, after, reply) {
      const stored = client.publish(subject, bytes, after === undefined ? {} : { expect: { lastSequence: after } });
      requests.ask(stored, (...[fault, ack]) => (fault ? reply(fault) : reply(undefined, ack.seq)));
    },
    purge(seq, reply) {
      // To the server, 0 means everything, and to some versions 1 does too.
      const purged = seq <= 1 ? streams.info(name) : streams.purge(name, subjects ? { seq, filter: subject } : { seq });
      requests.ask(purged.then(nothing), reply);
    },
    delete: remove,
  };
}
