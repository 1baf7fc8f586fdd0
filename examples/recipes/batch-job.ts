import { appendFile, mkdir, readdir, realpath, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { parseArgs } from 'node:util';
import { drainOnSignals, saveWith, type WorkerOf, workerPool } from 'rearguard';
import { fileJournal, readJournal } from 'rearguard/journal';
import { showProgress } from 'rearguard/terminal';
import { count, lastValueFrom } from 'rxjs';
import type solver from './compress.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./compress.worker.ts', import.meta.url);
const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { workers: { type: 'string' }, 'retry-failed': { type: 'boolean' } },
});
const [input = 'input', output = 'output'] = positionals;

// The journal compares tasks, so the paths must be spelled the same in every run.
const folder = await realpath(input);
const names = (await readdir(folder)).filter((name) => name.endsWith('.json')).sort();
await mkdir(output, { recursive: true });
const journalPath = join(output, 'job.journal');

const job$ = workerPool({
  scheduler: names.map((name) => join(folder, name)),
  worker,
  size: values.workers ? Number(values.workers) : undefined,
  queueCapacity: 8,
  // Record each outcome, so that the next run skips the file.
  journal: fileJournal(journalPath, {
    job: 'compress-json',
    id: (path: string) => basename(path),
    retryFailed: values['retry-failed'],
    replay: 'none',
  }),
  // Log each file that fails, and continue with the others.
  deadLetters: ({ task, error }) =>
    appendFile(join(output, 'failed.log'), `${task}: ${error.message}\n`),
  onInterrupted: () => console.log('Interrupted. Run the same command again to resume.'),
});

drainOnSignals(job$);
showProgress(job$, { unit: 'file' });

const saved$ = job$.pipe(
  // Save each result. If the process is killed during this call, the next run repeats it.
  saveWith(({ path, bytes }) => writeFile(join(output, `${basename(path)}.gz`), bytes)),
  count(),
);
console.log(`Files saved in this run: ${await lastValueFrom(saved$)}`);

// The journal also knows the files that failed in earlier runs.
const { failed } = await readJournal(journalPath).summary();
if (failed > 0) {
  console.error(`Failed files: ${failed}. See ${join(output, 'failed.log')}.`);
  process.exitCode ??= 1;
}
