import { warnOnce } from '#platform';
import type { Broker } from '../../../base/contract/broker.js';

/** After an outage the other side may be back so much later: by default, the NATS client tries every two seconds. */
const RECONNECT_MS = 3_000;

export function warnOfShortAckWait(ackWait: number): void {
  if (ackWait >= RECONNECT_MS) return;
  warnOnce(
    'REARGUARD_ACK_WAIT',
    () =>
      `ackWait is ${ackWait} ms, so a host that only has to reconnect may be taken for dead, and its tasks run again: give at least ${RECONNECT_MS}`,
  );
}

/** What counts of the silence of the other side after an outage. It has time to come back, even with a short `ackWait`. */
export const silenceAfterOutage = (ackWait: number, silentMs = 0): number => Math.min(silentMs, ackWait - RECONNECT_MS);

/**
 * Returns a function that says whether the server has answered since its last call. Only then does the silence of the
 * other side count: the connection to a server that is frozen, or whose machine is gone, looks open for a long time.
 */
export function serverCheck(broker: Broker): () => boolean {
  let hasAnswered = true;
  return () => {
    const wasThere = hasAnswered && broker.isConnected;
    hasAnswered = false;
    broker.ping(() => {
      hasAnswered = true;
    });
    return wasThere;
  };
}
