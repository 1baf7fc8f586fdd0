// The tasks of the chaos run and what must become of them. A task's id is its number, or for a child task `7a` and `7b`.
const KEYS = 23;
/** How long a value takes. */
export const VALUE_MS = 40;
export const SLOTS = 4;
/** More than one host has, and less than two. */
export const SHARED_CONCURRENCY = 6;
/** A message of NATS holds 1 MiB. A task of the queue is one message. */
const LARGE_BYTES = { natsPool: 1_500_000, queue: 900_000 };

let filler;

/** What a task carries, and each of its values carries back. No two pieces of it are alike. */
export function ballastOf(id, { subject, features }) {
  if (!features.includes('large') || Number.parseInt(id, 10) % 40 !== 0) return id;
  filler ??= Array.from({ length: LARGE_BYTES[subject] / 6 }, (_, n) => 100_000 + n).join('');
  return id + filler;
}

/** What the consumer of a value writes down. */
export const outcomeOf = ({ outcome, ballast }, settings) =>
  ballast === ballastOf(outcome.split('/')[0].replace(/[ab]$/, ''), settings) ? outcome : `${outcome}-damaged`;

export function taskOf(n, { features }) {
  const every = (feature, count) => features.includes(feature) && n % count === count - 1;
  return {
    id: `${n}`,
    key: n % KEYS,
    values: every('generators', 5) ? 3 : 1,
    children: every('children', 7)
      ? ['a', 'b'].map((letter, at) => ({ id: `${n}${letter}`, key: (n + at) % KEYS, values: 1 }))
      : [],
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
  // To its pool, a task of the queue is a message.
  const dataOf = (task) => (settings.subject === 'queue' ? task.data : task);
  const retry = { attempts: 10, delay: (attempt) => 30 * attempt, when: ({ message }) => message !== 'for good' };
  const options = {
    ordered: { ordered: true },
    priority: { priority: ({ id }) => Number.parseInt(id, 10) % 3 },
    key: { key: ({ key }) => key, perKey: { concurrency: 1, rate: { limit: 2, perMs: 100 } } },
    rate: { rate: { limit: 8, perMs: 100 } },
    retry: { retry },
    timeout: { retry, timeout: (task) => (dataOf(task).hangsOnce ? 200 + 3 * VALUE_MS : 60_000) },
    shared: { shared: { concurrency: SHARED_CONCURRENCY, replicas: settings.servers } },
  };
  return Object.assign({}, ...settings.features.map((feature) => options[feature]));
}

/** What the consumer must get of a task and its children: `id/0`, `id/1` … for values, `id/failed` for a dead letter. */
export function outcomesOf({ id, values, fails, children = [] }) {
  if (fails) return [`${id}/failed`];
  return [...Array.from({ length: values }, (_, at) => `${id}/${at}`), ...children.flatMap(outcomesOf)];
}
