// A contestant's `pool` is the name of a program that `compile` in prepare.mjs writes.

/** The same job with a pool, and as a loop. */
const pair = (unit, withPool, asLoop) => [
  { name: unit, label: `${unit}, rearguard`, pool: withPool },
  { name: `${unit}-loop`, label: `${unit}, loop`, pool: asLoop },
];

const LINES = pair('lines', 'etl-lines', 'loop-lines');
const CHUNKS = pair('chunks', 'etl', 'loop-chunks');
const RANGES = pair('ranges', 'etl-ranges', 'loop-ranges');
const COSTLY_LINES = pair('lines', 'costly/etl-lines', 'costly/loop-lines');

/** `workUs` is the computation that is added to each line, in microseconds. */
export const LOADS = [
  { name: 'million', lines: 1_000_000, contestants: [...CHUNKS, ...RANGES, ...LINES] },
  { name: 'medium', lines: 300_000, contestants: CHUNKS },
  { name: 'short', lines: 100_000, contestants: CHUNKS },
  { name: 'work-10', lines: 200_000, workUs: 10, contestants: COSTLY_LINES },
  { name: 'work-50', lines: 60_000, workUs: 50, contestants: COSTLY_LINES },
  { name: 'work-500', lines: 6000, workUs: 500, contestants: COSTLY_LINES },
].map((load) => {
  const work = load.workUs ? `, +${load.workUs} µs each` : '';
  return { ...load, title: `${load.lines.toLocaleString('en')} lines${work}` };
});
