// Prints the results of a job with a journal, and kills itself at one of them: node journal.mjs [RESULT]
import { writeSync } from 'node:fs';
import { saveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';

function print(square) {
  writeSync(1, `${square}\n`);
  if (String(square) === process.argv[2]) process.kill(process.pid, 'SIGKILL');
}

workerPool({
  scheduler: Array.from({ length: 10 }, (_, n) => ({ n, log: 'ran' })),
  worker: new URL('./square.worker.mjs', import.meta.url),
  size: 1,
  ordered: true,
  journal: fileJournal('job.journal', { id: ({ n }) => String(n), syncInterval: 'always', replay: 'none' }),
})
  .pipe(saveWith(print))
  .subscribe();
