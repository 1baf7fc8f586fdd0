// An incremental journal remembers the files that its workers read. If one changes, the tasks that name it run again.
// If it is a module, or was read for a task that does not name it, all tasks do. README.md has the details.

import { realpathSync } from 'node:fs';
import { relative, resolve, sep } from 'node:path';
import { code as observer } from '#embedded/observer';
import { findLoader, resolveWorkerFile } from '../../base/loader/worker-file.js';
import { environmentOf } from '../../base/platform/node/environment.js';
import { isNode } from '../../base/platform/node/runtime.js';
import type { Task } from '../../task.js';
import { tryOr } from '../../utils/try-or.js';
import type { StreamInfo } from '../pool-api.js';
import type { FileTable } from './file-table.js';
import { type Aspect, type Fingerprint, fingerprintOf, statusOf, UNKNOWN } from './fingerprint.js';
import { type FileReport, logPathOf, type ObserverOptions, ReadLog } from './read-log.js';
import type { FileRow } from './schema.js';
import { stringsOf, tailOf, tailsOf } from './task-strings.js';

/** Returns the worker's file, if its workers can report what they read. */
export function observableFile({ worker }: StreamInfo['poolOptions']): string | undefined {
  const isFile = worker.kind === 'url' && worker.url.protocol === 'file:';
  if (!isFile || !isNode() || !findLoader(worker.url)) return undefined;
  // A missing file fails the pool.
  return tryOr(() => realpathSync(resolveWorkerFile(worker.url))) ?? worker.url.pathname;
}

/**
 * Returns the URL of the module with which a worker reports to a journal. It contains its code, because a bundled
 * application has no file of this add-on.
 */
export function observerOf(journal: string): string {
  const flags = environmentOf({}, 'thread').flags.filter(([name]) => name.startsWith('--env-file'));
  const options: ObserverOptions = { journal, log: logPathOf(journal), flags, startedAt: performance.timeOrigin };
  const code = `const OPTIONS=${JSON.stringify(options)};${observer}\n//# sourceURL=rearguard:observer`;
  return `data:text/javascript;base64,${Buffer.from(code).toString('base64')}`;
}

const FROM_WORKING_FOLDER = `.${sep}`;
/** A task that has used none of the files with one of its names is compared with this many. With more, it runs again. */
const MAX_NAMESAKES = 16;

const topFolderOf = (path: string): string | undefined => path.split(sep)[1];

const namesAny = (task: unknown, names: ReadonlySet<string>): boolean =>
  stringsOf(task).some((text) => names.has(text) || names.has(tailOf(text)));

/** The files that the outcomes of one journal depend on, during one run. */
export class Dependencies {
  /** Stored paths start from this file, so that they follow a project to another folder. */
  private readonly worker: string;
  private readonly workingFolder = process.cwd();
  private readonly table: FileTable;
  private readonly log: ReadLog;
  /** The rows that `check` has found outdated, each with the row that is to replace it, if any. */
  private readonly outdated: [FileRow, FileRow?][] = [];
  /** The strings by which a task names a file that has changed, and all tails of such files. */
  private changedNames = new Set<string>();
  /**
   * The rows of named files that are gone. They and the outcomes of their tasks stay until `giveUpMissingFiles`, because
   * the input may be only a part of the job, and the files may come back.
   */
  private missing: FileRow[] = [];
  /** Like `changedNames`, for those files. */
  private readonly missingNames = new Set<string>();
  /** The files that have changed while their task ran in an earlier run. */
  private readonly touched = new Map<string, 'created' | 'rewritten'>();
  /** The files that workers have written in this run, for tasks that do not name them. */
  private readonly written = new Set<string>();
  /** Whether a task of an earlier run names a file. */
  private hasNamedFiles = false;
  /** The files that this run had to hash again, so that it need not do so for each task. */
  private readonly rehashed = new Map<string, Fingerprint>();
  /** The named files of each task whose outcome is not stored yet, by the task's id in the pool. */
  private readonly usedByTask = new Map<number, FileRow[]>();

  constructor(worker: string, journal: string, table: FileTable) {
    this.worker = worker;
    this.table = table;
    this.log = new ReadLog(logPathOf(journal));
  }

  /**
   * Compares the stored files with the disk, and changes no row. It yields after each, so that the caller can pause.
   *
   * @param force - accepts the new version of each file that concerns all tasks
   * @param reason - why all tasks run again, if that is known already
   * @returns why all tasks have to run again, if they do
   */
  *check(force: boolean, reason?: string): Generator<undefined, string | undefined> {
    for (const row of this.table.rows()) {
      if (row.kind === 'created' || row.kind === 'rewritten') this.touched.set(row.path, row.kind);
      this.hasNamedFiles ||= row.name !== '';
      reason ??= this.checkRow(row, force);
      yield;
    }
    if (reason) {
      this.outdated.length = 0;
      this.changedNames.clear();
      this.missing = [];
    }
    return reason;
  }

  get hasChangedFiles(): boolean {
    return this.changedNames.size > 0;
  }

  namesChangedFile(task: unknown): boolean {
    return namesAny(task, this.changedNames);
  }

  /**
   * Whether a file that a task names has changed after `check`, as when the scheduler or an earlier pool has written it.
   * Its old row stays, because other tasks may have been skipped with it.
   */
  hasChangedSinceCheck(task: unknown, seq: number): boolean {
    if (!this.hasNamedFiles) return false;
    // Thousands of files may have one name, such as `index.md`. Those that the task has used then stand for all.
    const used = Map.groupBy(this.table.usedBy(seq), (row) => row.name);
    return stringsOf(task).some((name) => {
      if (!name) return false;
      const rows = used.get(name) ?? this.table.named(name, MAX_NAMESAKES + 1);
      const isInDoubt = !used.has(name) && rows.length > MAX_NAMESAKES;
      return isInDoubt || rows.some((row) => this.hasChanged(row));
    });
  }

  namesMissingFile(task: unknown): boolean {
    return this.missing.length > 0 && namesAny(task, this.missingNames);
  }

  /** From now on, the missing files are the changed ones. The run has dealt with the others at its start. */
  giveUpMissingFiles(): void {
    for (const row of this.missing) this.outdated.push([row]);
    this.changedNames = this.missingNames;
    this.missing = [];
  }

  get hasOutdatedRows(): boolean {
    return this.outdated.length > 0;
  }

  /** Updates up to `count` outdated rows. Call it in a transaction, once no outcome's task names a changed file. */
  update(count: number): void {
    for (const [row, replacement] of this.outdated.splice(-count)) {
      this.table.delete(row);
      if (replacement) this.table.add(replacement);
    }
  }

  /**
   * Calls `commit` with the function that stores the workers' new reports. It belongs in the transaction of the tasks'
   * outcomes, after those.
   */
  withReports(tasks: readonly Task[], firstSeq: number, commit: (storeReports: () => void) => void): void {
    this.log.consume((reports) =>
      commit(() => {
        for (const report of reports) this.store(report);
        for (const [at, { id }] of tasks.entries()) {
          for (const row of this.usedByTask.get(id) ?? []) this.table.addReader(firstSeq + at, row);
          this.usedByTask.delete(id);
        }
      }),
    );
  }

  close(): void {
    this.log.close();
  }

  private pathOf({ path }: FileRow): string {
    return resolve(path.startsWith(FROM_WORKING_FOLDER) ? this.workingFolder : this.worker, path);
  }

  private hasChanged(row: FileRow): boolean {
    return row.kind !== 'created' && row.kind !== 'rewritten' && this.versionOf(row, row.kind).hash !== row.hash;
  }

  /** Returns the version that the file of a row has now. */
  private versionOf(row: FileRow, aspect: Aspect): Fingerprint {
    const key = aspect + row.path;
    const version = fingerprintOf(this.pathOf(row), aspect, this.rehashed.get(key) ?? row);
    if (version.stamp !== row.stamp) this.rehashed.set(key, version);
    return version;
  }

  /** Notes what has to be done about one row. Returns why all tasks have to run again, if they do. */
  private checkRow(row: FileRow, force: boolean): string | undefined {
    const { kind, name } = row;
    if (kind === 'created') {
      if (!statusOf(this.pathOf(row))) this.outdated.push([row]);
      return undefined;
    }
    const current = this.versionOf(row, kind === 'rewritten' ? 'status' : kind);
    const isSame = current.hash === row.hash;
    if (isSame || (force && !name)) {
      if (!isSame || current.stamp !== row.stamp) this.outdated.push([row, { ...row, ...current }]);
      return undefined;
    }
    const path = this.pathOf(row);
    if (!name) {
      const use = kind === 'module' ? 'loaded' : 'read';
      return `the worker has ${use} ${relative(this.workingFolder, path) || '.'}, which has changed`;
    }
    const isMissing = kind !== 'rewritten' && !statusOf(path);
    if (isMissing) this.missing.push(row);
    else this.outdated.push([row]);
    for (const each of [name, ...tailsOf(path)]) (isMissing ? this.missingNames : this.changedNames).add(each);
    return undefined;
  }

  private store({ use, path: absolute, isRelative, name, taskId, hash = '', stamp = '' }: FileReport): void {
    const fromWorker = (): string => relative(this.worker, absolute);
    const fromWorkingFolder = (): string => FROM_WORKING_FOLDER + relative(this.workingFolder, absolute);
    if (use === 'write' || use === 'remove') {
      if (!name) this.written.add(absolute);
      for (const path of [fromWorker(), fromWorkingFolder(), absolute]) {
        this.table.deleteWritten(path, name);
        if (use === 'remove') this.table.deleteInside(path);
      }
      return;
    }
    // Others may add files to a folder that a worker has made, so its listing counts.
    if ((use === 'content' || use === 'status') && !name && this.written.has(absolute)) return;
    // A copy of the project means the same file by a task's full path, and by a module far away, such as a global one.
    const isFixed = name === absolute || (use === 'module' && topFolderOf(absolute) !== topFolderOf(this.worker));
    const movable = isRelative ? fromWorkingFolder : fromWorker;
    const row = { path: isFixed ? absolute : movable(), name, kind: use, hash, stamp };
    if (taskId !== undefined) this.usedByTask.getOrInsert(taskId, []).push(row);
    if (use === 'rewritten') this.storeRewritten(row);
    else this.table.add(row);
  }

  /**
   * A file that changes while its task runs was edited, or is the task's output. So the task runs once more. If the file
   * changes then too, or if the task once created it, it is an output.
   */
  private storeRewritten(row: FileRow): void {
    const earlier = this.touched.get(row.path);
    if (earlier === 'created') this.table.add({ ...row, kind: 'created', hash: '', stamp: '' });
    else if (earlier) this.table.replace(row);
    else this.table.add({ ...row, hash: UNKNOWN, stamp: '' });
  }
}
