import type { BrokerStream, StreamFault } from '../../../base/contract/broker.js';
import type { Timers } from '../protocol/timers.js';

/** The server deletes what a dead process has not read after this time. */
const MAX_AGE_MS = 3_600_000;
const RETRY_MS = 100;
/** A stream that was deleted by hand is made again after this time. */
const LOOK_MS = 3_000;

/** Creates a stream of the pool, with three copies if there are enough servers, and again whenever it is missing. */
export function keepStream(
  stream: BrokerStream,
  timers: Timers,
  warn: (message: string) => void,
  replied: (fault?: StreamFault) => void,
): void {
  const create = (replicas: number, lacksPeers = false): void =>
    stream.create({ replicas, maxBytes: Number.POSITIVE_INFINITY, maxAgeMs: MAX_AGE_MS }, (...[fault]) => {
      if (replicas > 1 && fault && /peers/.test(fault.message)) return create(1, true);
      if (replicas > 1 && fault && fault.kind !== 'unavailable') return create(1);
      if (lacksPeers && !fault)
        warn(
          `the stream ${stream.name} has one copy, because the cluster has no three servers for it, so work stops while its server is down. When three are up and the pool is idle, delete the stream: it is made again`,
        );
      timers.after(fault ? RETRY_MS : LOOK_MS, () => create(3));
      replied(fault);
    });
  create(3);
}
