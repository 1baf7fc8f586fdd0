import { headers } from '#nats-client';
import type { BrokerStream, Reply, StreamFault, StreamInfo } from '../../../base/contract/broker.js';
import type { JetStreamRequests } from './jetstream-requests.js';

interface InfoAnswer {
  readonly created: string;
  readonly cluster?: { readonly name?: string; readonly leader?: string };
  readonly config: { readonly max_bytes: number };
  readonly state: {
    readonly first_seq: number;
    readonly last_seq: number;
    readonly last_ts: string;
    readonly consumer_count: number;
  };
}

const infoOf = ({ created, config, state }: InfoAnswer): StreamInfo => ({
  created,
  first: state.first_seq,
  last: state.last_seq,
  maxBytes: config.max_bytes,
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

const mapped =
  <A, V>(reply: Reply<V>, map: (answer: A) => V): Reply<A> =>
  (...[fault, answer]) =>
    fault ? reply(fault) : reply(undefined, map(answer));

const nothing = (): undefined => undefined;

/** A stream of JetStream, in files. When it is full it refuses new messages. */
export function natsStream(requests: JetStreamRequests, name: string, subject: string): Omit<BrokerStream, 'follow'> {
  const info: BrokerStream['info'] = (reply) =>
    requests.call<InfoAnswer>(`STREAM.INFO.${name}`, undefined, (...[fault, answer]) => {
      if (fault) reply(fault);
      else if (answer.cluster?.name && !answer.cluster.leader) reply(NO_LEADER);
      else reply(undefined, infoOf(answer));
    });

  const remove: BrokerStream['delete'] = (reply) =>
    requests.call(`STREAM.DELETE.${name}`, undefined, mapped(reply, nothing));

  const add: BrokerStream['create'] = ({ replicas, maxBytes }, reply) => {
    const config = {
      name,
      subjects: [subject],
      storage: 'file',
      retention: 'limits',
      discard: 'new',
      max_bytes: maxBytes,
      num_replicas: replicas,
    };
    requests.call<InfoAnswer>(`STREAM.CREATE.${name}`, config, (...[fault, answer]) => {
      if (!fault) return hasOldMessages(answer) ? remove(() => reply(BEING_DELETED)) : reply(undefined, infoOf(answer));
      if (fault.kind === 'unavailable') return reply(fault);
      // Somebody else may have been faster, and has taken the name or the room.
      const failure = fault.kind === 'conflict' ? { ...fault, kind: 'unavailable' as const } : fault;
      info((...[again, found]) => (again ? reply(failure) : reply(undefined, found)));
    });
  };

  return {
    name,
    info,
    // Look first: the server would ask for the room of a stream that exists a second time.
    create: (limits, reply) =>
      info((...answer) => (answer[0]?.kind === 'missing' ? add(limits, reply) : reply(...answer))),
    append(bytes, after, reply) {
      const expected = after === undefined ? undefined : headers();
      expected?.set('Nats-Expected-Last-Sequence', String(after));
      requests.send(
        subject,
        bytes,
        expected,
        mapped(reply, ({ seq }: { seq: number }) => seq),
      );
    },
    purge(before, reply) {
      // To the server, 0 means everything, and to some versions 1 does too.
      if (before <= 1) info(mapped(reply, nothing));
      else requests.call(`STREAM.PURGE.${name}`, { seq: before }, mapped(reply, nothing));
    },
    delete: remove,
  };
}
