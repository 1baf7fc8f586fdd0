// A load has these fields:
// - `machines` and `slots`: the processes that run tasks, and how many each runs at once.
// - `count` and `task`: the number of tasks, and a function that makes the task at an index.
const contestants = [
  { name: 'rearguard', label: 'rearguard', pool: 'rearguard' },
  { name: 'bullmq', label: 'BullMQ', pool: 'bullmq' },
];

/** Hashes an index to a number between 0 and 1, so that each run has the same tasks. */
function random(at) {
  const mixed = Math.imul(at + 1, 0x9e3779b1) ^ (((at + 1) >>> 3) * 0x85ebca6b);
  return (Math.imul(mixed, 0xc2b2ae35) >>> 0) / 2 ** 32;
}

/** A run of a few hundred tasks would mostly measure how long V8 takes to compile the code. */
const sleeping = (ms) => ({
  name: `${ms}ms`,
  title: `4,000 tasks of ${ms} ms`,
  machines: 2,
  slots: 4,
  count: 4_000,
  task: (at) => ({ ms: Math.round(ms * (0.5 + random(at))) }),
});

export const LOADS = [
  { name: 'tiny', title: '10,000 empty tasks', machines: 1, slots: 2, count: 10_000, task: () => ({ ms: 0 }) },
  sleeping(5),
  sleeping(50),
].map((load) => ({ ...load, contestants }));
