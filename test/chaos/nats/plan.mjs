// Derives the topology, the workload and the faults of a run from its seed.
import { LIMIT_MS } from './judge-progress.mjs';

export const MODES = ['queue', 'remote'];
export const KILLS = ['kill-consumer', 'kill-caller', 'kill-server', 'kill-all'];
export const PARTITIONS = ['cut-consumer', 'cut-caller', 'cut-server', 'split-server'];

/** A long fault outlasts the recovery deadline, so recovery must not wait for it to end. */
const LONG_MS = LIMIT_MS + 3_000;

const FEATURES = {
  queue: [['retry'], ['retry', 'large'], ['retry', 'timeout'], [], ['retry', 'timeout']],
  remote: [['retry', 'ordered'], ['retry', 'large'], ['retry', 'timeout'], [], ['retry', 'key']],
};

/** Odd seeds use one server, and even seeds a cluster of three. */
export const settingsOf = (mode, seed) => ({
  mode,
  seed,
  servers: seed % 2 === 1 ? 1 : 3,
  features: FEATURES[mode][(seed - 1) % FEATURES[mode].length],
});

/**
 * Each of `kinds` once, in a random order. One fault is long, and in a cluster so are the partitions of a server.
 * `share`, from 0 to 1, chooses the victim. A fault that `isHasty` strikes while the run still recovers from the last one.
 */
export function planOf({ seed, servers }, kinds = KILLS) {
  const random = seeded(seed);
  const long = ['cut-consumer', 'cut-caller', servers > 1 ? 'kill-server' : 'cut-server'][seed % 3];
  return kinds
    .filter((kind) => kind !== 'split-server' || servers > 1)
    .map((kind) => ({ kind, place: random() }))
    .sort((a, b) => a.place - b.place)
    .map(({ kind }) => {
      const isCut = !kind.startsWith('kill');
      const isLong = kind === long || (isCut && kind.endsWith('server') && servers > 1);
      const forMs = isLong ? LONG_MS : isCut ? 1_000 + 7_000 * random() : 100 + 600 * random();
      return { kind, forMs, share: random(), delay: 1_500 * random(), isHasty: !isCut && random() < 1 / 3 };
    });
}

/** Returns a random number generator that repeats its numbers for the same seed (mulberry32). */
export function seeded(seed) {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}
