// Plans from a seed what is killed, and when.
const VICTIMS = ['host', 'controller', 'server', 'all'];

/**
 * A kill comes `afterMs` after the share `progress` of the tasks is done.
 * @returns {{ victim: 'host' | 'controller' | 'server' | 'all', progress: number, afterMs: number, downMs: number, which: number }[]}
 */
export function planOf(seed, kills) {
  const random = seeded(seed);
  // The first four kills are one of each kind.
  const unused = [...VICTIMS];
  return Array.from({ length: kills }, (_, index) => ({
    victim: unused.splice(Math.floor(random() * unused.length), 1)[0] ?? VICTIMS[Math.floor(random() * 4)],
    // Every third kill strikes while the run still starts, or recovers from the last one.
    ...(random() < 1 / 3
      ? { progress: 0, afterMs: 1_500 * random() }
      : { progress: (index + random()) / kills, afterMs: 0 }),
    downMs: 100 + 600 * random(),
    which: Math.floor(random() * 2),
  }));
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
