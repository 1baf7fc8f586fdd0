// A task is the number of milliseconds to sleep. `tasks` depends on the contestant, because rates are compared.
const repeat = (count, ms) => Array.from({ length: Math.ceil(count) }, () => ms);

const SCALING = {
  size: 1,
  contestants: ['queue', 'remote'].flatMap((system) => [
    { name: `${system}-1`, system, consumers: 1 },
    { name: `${system}-8`, system, consumers: 8, baseline: `${system}-1`, target: 7 },
  ]),
};

export const LOADS = [
  {
    name: 'tiny',
    title: 'tasks that return at once; one consumer with two workers',
    size: 2,
    contestants: [
      { name: 'bullmq', system: 'bullmq', consumers: 1 },
      { name: 'queue', system: 'queue', consumers: 1, baseline: 'bullmq', target: 3 },
      { name: 'remote', system: 'remote', consumers: 1, baseline: 'bullmq', target: 3 },
    ],
    tasks: ({ system }, scale) => repeat({ bullmq: 8_000, queue: 30_000, remote: 60_000 }[system] * scale, 0),
  },
  {
    ...SCALING,
    name: 'sleep',
    title: 'tasks that sleep for 50 ms; each consumer has one worker',
    tasks: ({ consumers }, scale) => repeat(100 * consumers * scale, 50),
  },
  {
    ...SCALING,
    name: 'long-after-short',
    title: '2,000 tiny tasks, then tasks that sleep for 100 ms; only the latter are counted',
    leadingTasks: repeat(2_000, 0),
    tasks: ({ consumers }, scale) => repeat(100 * consumers * scale, 100),
  },
  {
    name: 'unbatched',
    title: 'tiny tasks from 16 callers that each send one at a time, so that every task is a message',
    size: 2,
    contestants: [{ name: 'remote', system: 'remote', consumers: 1, callers: 16, concurrencyPerWorker: 1 }],
    tasks: (_, scale) => repeat(300 * scale, 0),
  },
];
