import { jetstream } from '#nats-jetstream';
import { Kvm } from '#nats-kv';
import type { BrokerBucket } from '../../../base/contract/broker.js';
import type { JetStreamRequests } from './jetstream-requests.js';

/** In a cluster the server also says this while another write to the key is under way. */
const CONFLICT = /wrong last sequence/;

/** A bucket of the key-value store of NATS, in files. */
export function natsBucket(requests: JetStreamRequests, name: string): BrokerBucket {
  const buckets = new Kvm(jetstream(requests.connection, { checkAPI: false }));
  // This asks the server nothing. A direct read might be answered by a replica that lags behind.
  const bound = buckets.open(name, { allow_direct: false });
  const room = async (): Promise<number> => (await (await bound).status()).max_bytes;
  return {
    create({ replicas, maxBytes, ttlMs }, reply) {
      const made = buckets.create(name, { replicas, max_bytes: maxBytes, ttl: ttlMs, allow_direct: false });
      // Somebody else may have been faster, and has taken the name or the room.
      const found = made.then(room, (error) => room().catch(() => Promise.reject(error)));
      requests.ask(found, reply);
    },
    get(key, reply) {
      const read = bound.then((bucket) => bucket.get(key));
      requests.ask(
        read.then((entry) => (entry ? { revision: entry.revision, bytes: entry.value } : undefined)),
        reply,
      );
    },
    delete(key, reply) {
      const deleted = bound.then((bucket) => bucket.delete(key));
      requests.ask(deleted, reply);
    },
    update(key, bytes, previousSeq, reply) {
      const written = bound.then((bucket) => bucket.put(key, bytes, { previousSeq }));
      requests.ask(written, (...[fault, revision]) => {
        if (fault) reply(CONFLICT.test(fault.message) ? { ...fault, kind: 'conflict' } : fault);
        else reply(undefined, revision);
      });
    },
  };
}
