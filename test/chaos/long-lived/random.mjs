import { seeded } from '../nats/plan.mjs';

/** Returns random choices that repeat for the same seed. */
export function createRandom(seed) {
  const random = seeded(seed);
  /** An integer from `min` to `max`. */
  const between = (min, max) => min + Math.floor(random() * (max - min + 1));
  return {
    between,
    pick: (...values) => values[between(0, values.length - 1)],
    shuffled(values) {
      const rest = [...values];
      return values.map(() => rest.splice(between(0, rest.length - 1), 1)[0]);
    },
  };
}
