// The tasks of the chaos run and what must become of them. A task's id is its number.
/** How long a task takes. */
export const VALUE_MS = 40;
export const SLOTS = 4;
/** A message of NATS holds 1 MiB. A task of the queue is one message. */
const LARGE_BYTES = 900_000;

let filler;

/** What a task carries, and its result carries back. No two pieces of it are alike. */
export function ballastOf(id, { features }) {
  if (!features.includes('large') || Number.parseInt(id, 10) % 40 !== 0) return id;
  filler ??= Array.from({ length: LARGE_BYTES / 6 }, (_, n) => 100_000 + n).join('');
  return id + filler;
}

/** What the consumer of a value writes down. */
export const outcomeOf = ({ outcome, ballast }, settings) =>
  ballast === ballastOf(outcome.split('/')[0], settings) ? outcome : `${outcome}-damaged`;

export function taskOf(n, { features }) {
  const every = (feature, count) => features.includes(feature) && n % count === count - 1;
  return {
    id: `${n}`,
    failsOnce: every('retry', 11),
    fails: every('retry', 101),
    hangsOnce: every('timeout', 149),
  };
}

export const queueOptionsOf = ({ url, servers, ackWait }) => ({
  connection: url,
  name: 'chaos',
  replicas: servers,
  ackWait,
  // Every fault may hit the same task.
  maxDeliveries: 20,
});

/** The options of a pool for the features. */
export function optionsOf(settings) {
  const retry = { attempts: 10, delay: (attempt) => 30 * attempt, when: ({ message }) => message !== 'for good' };
  const options = {
    retry: { retry },
    timeout: { retry, timeout: (task) => (task.data.hangsOnce ? 200 + 3 * VALUE_MS : 60_000) },
  };
  return Object.assign({}, ...settings.features.map((feature) => options[feature]));
}
