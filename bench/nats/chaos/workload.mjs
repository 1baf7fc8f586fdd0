// The tasks of the chaos run and what must become of them. A task's id is its number, or for a child task `7a` and `7b`.
export const FEATURES = ['order', 'key', 'rate', 'retry', 'timeout', 'generators', 'children'];

const KEYS = 23;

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

/** `ordered` and `priority` exclude each other, so the seeds take turns. */
export const isOrdered = ({ features, seed }) => features.includes('order') && seed % 2 === 1;

/** The options of `natsPool` for the features. */
export function optionsOf(settings) {
  const retry = { attempts: 10, delay: (attempt) => 30 * attempt, when: ({ message }) => message !== 'for good' };
  const options = {
    order: isOrdered(settings) ? { ordered: true } : { priority: ({ id }) => Number.parseInt(id, 10) % 3 },
    key: { key: ({ key }) => key, perKey: { concurrency: 1, rate: { limit: 5, perMs: 100 } } },
    rate: { rate: { limit: 25, perMs: 100 } },
    retry: { retry },
    timeout: { retry, timeout: ({ hangsOnce }) => (hangsOnce ? 200 + 3 * settings.ms : 60_000) },
  };
  return Object.assign({}, ...settings.features.map((feature) => options[feature]));
}

/** What the consumer must get of a task and its children: `id/0`, `id/1` … for values, `id/failed` for a dead letter. */
export function outcomesOf({ id, values, fails, children = [] }) {
  if (fails) return [`${id}/failed`];
  return [...Array.from({ length: values }, (_, at) => `${id}/${at}`), ...children.flatMap(outcomesOf)];
}
