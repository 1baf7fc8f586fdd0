export function median(numbers) {
  const sorted = [...numbers].sort((one, other) => one - other);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
}

/** Summarizes one metric of a row. */
export function summary(row, metric) {
  const numbers = row.results.map((result) => result[metric]);
  return { median: median(numbers), min: Math.min(...numbers), max: Math.max(...numbers) };
}

/**
 * Returns how many times as good `row` is as `other`. This is the median of the ratios of each round, because both had the same conditions in a round.
 *
 * @param {boolean} isHigherBetter
 */
export function relativeScore(row, other, metric, isHigherBetter) {
  const rounds = Math.min(row.results.length, other.results.length);
  if (rounds === 0) return undefined;
  return median(
    Array.from({ length: rounds }, (_, round) => {
      const [mine, theirs] = [row.results[round][metric], other.results[round][metric]];
      return isHigherBetter ? mine / theirs : theirs / mine;
    }),
  );
}

/** The configurations of a peer have a suffix, as in `tinypool-json`. */
const isPeer = (name) => /^(piscina|tinypool|jest-worker|comlink)(-|$)/.test(name);

export const has = (row, metric) => row?.results[0]?.[metric] !== undefined;

/** Finds the peer with the lowest `metric`, and divides `row` by it. Returns undefined if either was not measured. */
export function versusBestPeer(rows, row, metric, peers = rows.map(({ name }) => name).filter(isPeer)) {
  const [best] = rows
    .filter((other) => peers.includes(other.name) && has(other, metric))
    .sort((one, other) => summary(one, metric).median - summary(other, metric).median);
  if (!best || !has(row, metric)) return undefined;
  return { best, ratio: relativeScore(row, best, metric, true) };
}
