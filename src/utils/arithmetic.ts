// Small pieces of arithmetic that many layers need.

/** The bytes in a mebibyte. */
export const MIB: number = 2 ** 20;

/** Returns the nearest number from `min` to `max`. If `min` is the larger, `max` wins. */
export const clamp = (value: number, min: number, max: number): number => Math.min(Math.max(value, min), max);

export function sumOf<V>(values: Iterable<V>, amountOf: (value: V) => number): number {
  let sum = 0;
  for (const value of values) sum += amountOf(value);
  return sum;
}

/** Adds an amount to the total of a key, which begins at 0. */
export function addTo<K>(totals: Map<K, number>, key: K, amount: number): void {
  totals.set(key, (totals.get(key) ?? 0) + amount);
}
