// A load has these fields:
// - `machines` and `slots`: the processes that run tasks, and how many each runs at once. Without any, tasks are only queued.
// - `count` and `task`: the number of tasks, and a function that makes the task at an index.
// - `callers`: the number of loops that each await one call at a time. Without it, the tasks are a stream.
// - `warmUpCount`: the tasks before the measurement. The default is four per slot.
// - `bullmqCount`: the number of tasks for BullMQ, which otherwise does not take part.
const MiB = 2 ** 20;

const REARGUARD = { name: 'rearguard', label: 'rearguard', pool: 'rearguard' };
const BULLMQ = { name: 'bullmq', label: 'BullMQ', pool: 'bullmq' };

/** Hashes an index to a number between 0 and 1, so that each run has the same tasks. */
function random(at) {
  const mixed = Math.imul(at + 1, 0x9e3779b1) ^ (((at + 1) >>> 3) * 0x85ebca6b);
  return (Math.imul(mixed, 0xc2b2ae35) >>> 0) / 2 ** 32;
}

const tiny = () => ({ ms: 0 });
const about = (ms) => (at) => ({ ms: Math.round(ms * (0.5 + random(at))) });
const bytes = (length) => () => ({ ms: 0, data: new Uint8Array(length) });

const TWO_MACHINES = { machines: 2, slots: 4 };
const SMALL_MACHINES = { machines: 4, slots: 1 };

/** Makes a load such as `5ms@20` for each round trip, in milliseconds. */
const behind = (roundTrips, load) =>
  roundTrips.map((roundTripMs) => ({
    ...load,
    name: `${load.name}@${roundTripMs}`,
    title: `${load.title}; round trip of ${roundTripMs} ms`,
    roundTripMs,
    contestants: load.bullmqCount ? [REARGUARD, BULLMQ] : [REARGUARD],
  }));

const TINY = { name: 'tiny', title: 'tasks that return at once', machines: 1, slots: 2, count: 20_000, task: tiny };
const LARGE = { ...TWO_MACHINES, task: bytes(4 * MiB) };

export const LOADS = [
  behind([0, 1], { ...TINY, bullmqCount: 2_000 }),
  behind([20], { ...TINY, bullmqCount: 300 }),
  behind([1, 20], {
    ...TWO_MACHINES,
    name: '5ms',
    title: 'tasks of about 5 ms',
    count: 3_000,
    bullmqCount: 3_000,
    task: about(5),
  }),
  behind([1, 20], {
    ...TWO_MACHINES,
    name: '50ms',
    title: 'tasks of about 50 ms',
    count: 400,
    bullmqCount: 400,
    task: about(50),
  }),
  behind([20], {
    ...SMALL_MACHINES,
    name: 'small',
    title: 'tasks of about 50 ms on machines with one slot',
    count: 200,
    task: about(50),
  }),
  behind([20], { ...TWO_MACHINES, name: '200kb', title: 'tasks of 200 kB', count: 100, task: bytes(200_000) }),
  behind([20], {
    name: 'add-200kb',
    title: '`addAll` with tasks of 200 kB',
    machines: 0,
    slots: 0,
    count: 150,
    task: () => ({ ms: 0, data: 'x'.repeat(200_000) }),
  }),
  behind([0], { ...LARGE, name: '4mb', title: 'tasks of 4 MiB', count: 8, warmUpCount: 2 }),
  behind([0], {
    ...LARGE,
    name: '4mb-call',
    title: 'calls of 4 MiB, one at a time',
    callers: 1,
    count: 6,
    warmUpCount: 1,
  }),

  // The remaining loads guard against a machine that takes tasks too early.
  behind([20], {
    ...TWO_MACHINES,
    name: 'call',
    title: 'tiny calls, one at a time',
    callers: 1,
    count: 50,
    task: tiny,
  }),
  behind([20], {
    ...SMALL_MACHINES,
    name: 'calls',
    title: 'calls of about 80 ms, with as many callers as slots',
    callers: 4,
    count: 160,
    task: about(80),
  }),
  behind([20], {
    ...SMALL_MACHINES,
    name: 'turn',
    title: '300 tasks of 20 ms, then 16 of 1.5 s',
    count: 316,
    task: (at) => ({ ms: at < 300 ? 20 : 1_500 }),
  }),
  behind([20], {
    ...SMALL_MACHINES,
    name: 'tail',
    title: 'tasks of 20 ms, of which one in 30 takes 600 ms',
    count: 500,
    task: (at) => ({ ms: random(at) < 1 / 30 ? 600 : 20 }),
  }),
].flat();
