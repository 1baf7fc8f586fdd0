import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { type WorkerPoolOptions, workerPool } from 'rearguard';
import { type FileJournalOptions, fileJournal } from 'rearguard/journal';
import { saving } from './journaled.js';
import { all } from './pools.js';
import { temporaryFolder } from './programs.js';
import { waitUntil } from './wait-for.js';
import { warnings } from './warnings.js';

/** Texts by their paths in a project. */
export type Files = Record<string, string>;

/** Returns the text of a worker. It can use `fs`, `at(name)` for a path in its project, and `read(name)`. */
export const workerOf = (solver: string, head = ''): string => `import fs from 'node:fs';
import { resolve } from 'node:path';
${head}
const at = (name) => resolve(import.meta.dirname, name);
const read = (name) => fs.readFileSync(at(name), 'utf8');
export default ${solver};
`;

export interface BuildOptions extends Omit<Partial<WorkerPoolOptions<unknown, unknown>>, 'journal'> {
  readonly journal?: Partial<FileJournalOptions>;
}

/** A folder with the worker `worker.mjs` and its incremental job. A task is its own id. */
export function incrementalProject(files: Files, home = temporaryFolder()) {
  const at = (name: string): string => join(home, name);
  const path = at('job.journal');
  const worker = pathToFileURL(at('worker.mjs'));
  const warned = warnings();

  function write(changes: Files): void {
    for (const [name, text] of Object.entries(changes)) {
      mkdirSync(dirname(at(name)), { recursive: true });
      writeFileSync(at(name), text);
    }
  }

  const journal = (options?: Partial<FileJournalOptions>, file = path) =>
    fileJournal(file, { replay: 'none', id: (task) => JSON.stringify(task), incremental: true, ...options });

  const job = (scheduler: WorkerPoolOptions<unknown, unknown>['scheduler'], options: BuildOptions = {}) =>
    workerPool<unknown, unknown>({ scheduler, worker, size: 1, ...options, journal: journal(options.journal) });

  /** Resolves with the results of the tasks that ran. */
  const build = (...given: Parameters<typeof job>): Promise<unknown[]> => all(job(...given).pipe(saving()));

  /** Returns the warnings since the last call, with paths from the project's folder. */
  const takeWarnings = (): string[] =>
    warned.splice(0).map(([message]) =>
      String(message)
        .replaceAll('\\', '/')
        .replace(/\S*rearguard-example-\w+\//g, ''),
    );

  const unlocked = (): Promise<unknown> => waitUntil(() => !existsSync(`${path}.lock`));

  write(files);
  return { home, at, path, worker, write, journal, job, build, takeWarnings, unlocked };
}

export const allRunAgain = (reason: string): string => `All tasks run again, because ${reason} (journal job.journal).`;

export const NOT_RECORDED = 'an earlier run has not recorded which files it read, or has done so in an older format';
