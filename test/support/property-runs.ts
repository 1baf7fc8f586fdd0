const { PROPERTY_RUNS = '0.05', PROPERTY_SEED } = process.env;

/** Factor for the size of every property. `npm run test:all` runs a twentieth, and the release tests set 1. */
const factor = Number(PROPERTY_RUNS);

/** Only a full-size run is certain to cover every rare case. */
const isFullSize = factor >= 1;

/** A small run uses a fixed seed, so that it is reproducible on every machine. A full run tries new cases. */
const seed = PROPERTY_SEED ?? (isFullSize ? undefined : 1);

/** Scales a count from the full size to the size of this run. */
export const scaled = (full: number): number => Math.ceil(full * factor);

/** Settings of one property, from its number of runs at full size. `PROPERTY_SEED` repeats the same runs. */
export const runs = (full: number): { numRuns: number; seed?: number } => ({
  numRuns: scaled(full),
  ...(seed !== undefined && { seed: Number(seed) }),
});

/** Scales the timeout of a property, in ms, from the full size to the size of this run. */
export const runsMs = (full: number): number => full * Math.max(1, factor);
