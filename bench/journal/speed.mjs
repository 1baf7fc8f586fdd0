// Solves tasks with and without a journal, by turns, and prints the tasks per second of each round as JSON.
//   node speed.mjs <folder> <tasks> <rounds> <us>
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { workerPool } from '../../dist/node/index.js';
import { fileJournal } from '../../dist/node/journal.js';

const [folder, ...numbers] = process.argv.slice(2);
const [tasks, rounds, us] = numbers.map(Number);
const path = join(folder, 'speed.journal');

function* from(first) {
  for (let n = first; n < tasks; n++) yield n;
}

/** Returns the tasks per second from the first result on, so that the start of the workers does not count. */
function round(options) {
  return new Promise((resolve, reject) => {
    let startedAt;
    workerPool({
      scheduler: (first) => from(first),
      worker: new URL('./busy.worker.mjs', import.meta.url),
      size: 2,
      setupData: us,
      ...options,
    }).subscribe({
      next: () => (startedAt ??= performance.now()),
      complete: () => resolve(tasks / ((performance.now() - startedAt) / 1000)),
      error: reject,
    });
  });
}

const found = { without: [], kept: [] };
for (let n = -1; n < rounds; n++) {
  const without = await round({});
  rmSync(path, { force: true });
  const kept = await round({ journal: fileJournal(path) });
  // The first round warms up.
  if (n < 0) continue;
  found.without.push(without);
  found.kept.push(kept);
}
console.log(JSON.stringify(found));
