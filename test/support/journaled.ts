import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type DeadLetter, type WorkerPoolOptions, workerPool } from 'rearguard';
import type { FileJournalOptions } from 'rearguard/journal';
import { inlineWorker, type Solve } from 'rearguard/testing';
import { onTestFinished } from 'vitest';
import { journalOn } from '../../src/addons/journal/file-journal.js';
import { DISK, type Disk } from '../../src/addons/journal/journal-file.js';

/** An empty folder that is gone after the test. */
export function folder(): string {
  const path = mkdtempSync(join(tmpdir(), 'journal-'));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

export type Task = string | number;

export interface JobOptions extends Omit<Partial<WorkerPoolOptions<Task, unknown>>, 'journal' | 'worker'> {
  readonly solve?: Solve<Task, unknown>;
  readonly journal?: FileJournalOptions;
  readonly disk?: Disk;
  /** The process is killed when the consumer has got so many results: what is in the file then is all that the next run has. */
  readonly killAfter?: number;
  /** The process is killed when this resolves. */
  readonly killWhen?: () => Promise<unknown>;
}

/** What one run of a job did. */
export interface Run {
  readonly results: unknown[];
  /** The tasks that were begun, in order. */
  readonly ran: Task[];
  readonly letters: DeadLetter<Task>[];
  readonly error: unknown;
}

/** A job on inline workers that can be killed and run again. */
export function job(defaults: JobOptions = {}) {
  const home = folder();
  const path = join(home, 'job.journal');
  const run = async (options: JobOptions = {}): Promise<Run> => {
    const {
      solve = (task: Task) => `${task}!`,
      journal,
      disk = DISK,
      killAfter,
      killWhen,
      ...rest
    } = { ...defaults, ...options };
    const ran: Task[] = [];
    const results: unknown[] = [];
    const letters: DeadLetter<Task>[] = [];
    const snapshot = join(home, 'snapshot');
    let isKilled = false;
    const pool$ = workerPool<Task, unknown>({
      scheduler: [],
      size: 1,
      batch: 1,
      deadLetters: { next: (letter) => isKilled || letters.push(letter) },
      ...rest,
      worker: inlineWorker<Task, unknown>((task, context) => {
        if (!isKilled) ran.push(task);
        return solve(task, context);
      }),
      journal: journalOn(disk, path, journal),
    });
    const kill = (): void => {
      isKilled = true;
      copyFileSync(path, snapshot);
    };
    const error = await new Promise<unknown>((resolve) => {
      const subscription = pool$.subscribe({
        next(value) {
          if (isKilled) return;
          results.push(value);
          if (results.length === killAfter) kill();
        },
        error: resolve,
        complete: () => resolve(undefined),
      });
      void killWhen?.().then(() => {
        kill();
        subscription.unsubscribe();
        resolve(pool$.terminate());
      });
    });
    if (isKilled) copyFileSync(snapshot, path);
    return { results, ran, letters, error };
  };
  return { path, run };
}

export const numbered =
  (count: number): ((from: number) => Iterable<number>) =>
  (from) =>
    Array.from({ length: Math.max(0, count - from) }, (_, at) => from + at);
