// What the solver alone costs: each thread gets all tasks in one message, and only a checksum comes back.
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

export function open(size) {
  const threads = Array.from({ length: size }, () => new Worker(new URL('../workers/no-pool.mjs', import.meta.url)));
  return {
    async run(tasks, _take, tally) {
      const all = [...tasks];
      // The threads count the tasks off, so that they end together.
      const next = new Int32Array(new SharedArrayBuffer(4));
      for (const thread of threads) thread.postMessage({ all, next });
      await Promise.all(threads.map((thread) => once(thread, 'message').then(([[count, sum]]) => tally(count, sum))));
    },
    close: () => Promise.all(threads.map((thread) => thread.terminate())),
  };
}
