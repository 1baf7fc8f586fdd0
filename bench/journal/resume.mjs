// Goes on with a journal in a process of its own: node resume.mjs <path> <number of tasks done> <number|id>
import { workerPool } from '../../dist/node/index.js';
import { fileJournal } from '../../dist/node/journal.js';
import { idOf } from './task-id.mjs';

const [path, count, tasks] = process.argv.slice(2);
const done = Number(count);
const startedAt = performance.now();

function* numbers(from) {
  for (let n = from; n < done + 1000; n++) yield n;
}

const byId = { scheduler: () => numbers(tasks === 'id' ? done : 0), id: idOf };
workerPool({
  ...(tasks === 'id' ? byId : { scheduler: (from) => numbers(from) }),
  worker: new URL('../add-one.worker.mjs', import.meta.url),
  size: 2,
  journal: fileJournal(path, { force: true }),
}).subscribe({
  next() {
    process.send?.({ ms: performance.now() - startedAt, mb: process.resourceUsage().maxRSS / 1024 });
    process.exit();
  },
  error(error) {
    console.error(error);
    process.exitCode = 1;
  },
});
