// The tasks of a chaos run. A task's number determines its payload and its outcome.
export const TASK_MS = 40;
export const KEYS = 16;
export const PERMANENT_FAILURE = 'permanent failure';

/** A NATS message holds 1 MiB. Tasks of the queue must fit into one, and those of `remote` need not. */
const LARGE_BYTES = { queue: 900_000, remote: 1_200_000 };

let filler;

/** The data that a task carries and its result carries back. It never repeats, so reordered chunks are detected. */
export function paddingOf(id, { mode = 'queue', features }) {
  if (!features.includes('large') || Number(id) % 40 !== 0) return id;
  filler ??= Array.from({ length: LARGE_BYTES[mode] / 6 }, (_, n) => 100_000 + n).join('');
  return id + filler;
}

/** The text that is logged for a result. */
export const outcomeOf = ({ outcome, ballast }, settings) =>
  ballast === paddingOf(outcome.split('/')[0], settings) ? outcome : `${outcome}-damaged`;

export function taskOf(n, settings) {
  const every = (feature, count) => settings.features.includes(feature) && n % count === count - 1;
  return {
    id: `${n}`,
    ballast: paddingOf(`${n}`, settings),
    failsOnce: every('retry', 11),
    fails: every('retry', 101),
    hangsOnce: every('timeout', 149),
  };
}

export const addressOf = ({ url, servers }) => ({ connection: url, name: 'chaos', replicas: servers });

/** Every fault may hit the same task, so the queue allows more deliveries than there are faults. */
export const queueOptionsOf = (settings) => ({ ...addressOf(settings), ackWait: settings.ackWait, maxDeliveries: 10 });

export const retryOf = ({ features }) =>
  features.includes('retry')
    ? { count: 9, delay: 30, shouldRetry: ({ message }) => !message.includes(PERMANENT_FAILURE) }
    : undefined;
