// The systems get different numbers of tasks, so that each runs for some seconds. `count` is for each caller.
export const LOADS = [
  {
    name: 'empty',
    title: 'Tasks that return at once',
    contestants: [
      { name: 'bullmq', label: 'BullMQ', system: 'bullmq', count: 8_000 },
      { name: 'queue', label: "Rearguard's queue", system: 'queue', count: 30_000 },
      { name: 'remote', label: '`remote`', system: 'remote', count: 60_000 },
      {
        name: 'unbatched',
        label: '`remote`, a message for each task',
        system: 'remote',
        count: 300,
        callers: 16,
        concurrencyPerWorker: 1,
      },
    ],
  },
];
