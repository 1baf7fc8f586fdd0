const contestants = [{ name: 'rearguard', label: 'rearguard', pool: 'rearguard' }];

/** The loads of `published.mjs`, which RESULTS.md shows. */
export const PUBLISHED_LOADS = [
  { name: 'inners', title: 'Generators in `mapAsync`', few: 8, many: 2_000 },
  { name: 'feeds', title: 'Quiet Observables in `mapAsync`', few: 8, many: 2_000 },
  { name: 'lanes', title: 'Groups of `groupBy`', few: 8, many: 16_000 },
  { name: 'generators', title: 'Generators per worker', few: 8, many: 4_000 },
  { name: 'idle', title: 'Quiet pool streams', few: 8, many: 10_000 },
  { name: 'waiters', title: 'Callers of `waitForCapacity`', few: 8, many: 200_000 },
  { name: 'retry', title: '`mapAsync` calls awaiting retries', few: 8, many: 10_000, skipsBefore: true },
  { name: 'rate', title: '`mapAsync` calls awaiting `rate`', few: 8, many: 10_000, skipsBefore: true },
];

/** The loads of `guards.mjs`. */
const GUARDS = [
  { name: 'calls', title: 'Pending calls', few: 100, many: 30_000 },
  { name: 'keys', title: 'Pending calls with keys and priorities', few: 100, many: 30_000 },
  { name: 'cancel', title: 'Queued calls that are cancelled', few: 100, many: 10_000 },
  { name: 'streams', title: 'Short pool streams', few: 8, many: 1_600 },
  { name: 'ordered', title: 'Ordered calls of `mapAsync`', few: 8, many: 16_000 },
  { name: 'merged', title: 'Merged sources', few: 8, many: 4_000 },
  { name: 'requests', title: 'Observables of one value in `mapAsync`', few: 8, many: 2_000 },
  { name: 'slots', title: 'Asynchronous tasks per worker', few: 8, many: 4_000 },
  { name: 'journal', title: 'Results that a journal waits for', few: 100, many: 20_000 },
];

export const LOADS = [...PUBLISHED_LOADS, ...GUARDS].map((load) => ({ ...load, contestants }));
