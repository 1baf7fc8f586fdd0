// Says after how much work a higher speed has made up for a slower start.

/** A speed that differs from the peer's by less than this factor is within the variation between runs. */
const TIE = 1.15;

const list = (items, type = 'conjunction') => new Intl.ListFormat('en-GB', { type }).format(items);

/**
 * @param {number} deficitMs how much longer rearguard takes to start and stop than the peer
 * @param {{ topic: string, speed: number }[]} loads `speed` is the peer's time divided by rearguard's
 */
export function describeBreakEven(deficitMs, loads) {
  if (deficitMs <= 0) return 'Rearguard starts and stops at least as fast as the faster peer.';
  // For each second that the peer works, rearguard saves 1 − 1 / speed seconds.
  const seconds = (speed) => Number((deficitMs / 1000 / (1 - 1 / speed)).toPrecision(2));
  const gains = loads
    .filter(({ speed }) => speed >= TIE)
    .sort((one, other) => other.speed - one.speed)
    .map(({ topic, speed }) => `${seconds(speed)} s of ${topic}`);
  const ties = loads.filter(({ speed }) => speed < TIE && speed > 1 / TIE).map(({ topic }) => topic);
  const losses = loads.filter(({ speed }) => speed <= 1 / TIE).map(({ topic }) => topic);
  return [
    `Rearguard takes ${Math.round(deficitMs)} ms longer to start and stop.`,
    gains.length > 0 && `It breaks even after about ${list(gains, 'disjunction')}, as timed on the other pool.`,
    ties.length > 0 && `On ${list(ties)}, the speeds are too close to make up for the start.`,
    losses.length > 0 && `It never breaks even on ${list(losses)}.`,
  ]
    .filter(Boolean)
    .join(' ');
}
