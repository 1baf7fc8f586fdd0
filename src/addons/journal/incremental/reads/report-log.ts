// The file through which the workers of an incremental run tell the journal which files they use.
//
// A worker appends its reports before it sends an outcome, and the journal reads them before it stores one. So an
// outcome never overtakes its reports, in a thread or in a process, and the pool's messages need not carry them.

import { closeSync, fstatSync, openSync, readSync, rmSync } from 'node:fs';
import { tryOr } from '../../../../utils/try-or.js';
import type { Aspect, Fingerprint } from './fingerprint.js';

/** What the journal gives the observer in each worker. */
export interface ObserverOptions {
  /** The journal's file. The workers' use of it, and of the files beside it that share its name, does not count. */
  readonly journal: string;
  readonly log: string;
  /** Node's flags in the pool's process, and when that started, in ms since the epoch. */
  readonly flags: readonly (readonly string[])[];
  readonly startedAt: number;
}

/** One line of the log, as JSON. */
export interface FileReport extends Partial<Fingerprint> {
  /**
   * How the worker has used the file, if it has not only read an aspect of it:
   * - `write`, `remove`: through `node:fs`. To remove a folder is to write all that it contains.
   * - `created`, `rewritten`: the task names it, and it has changed by other means while the task ran.
   */
  readonly use: Aspect | 'write' | 'remove' | 'created' | 'rewritten';
  readonly path: string;
  /** Whether the worker has given a relative path, which means another file in another working directory. */
  readonly isRelative: boolean;
  /** The string by which the task names the file, or else empty. */
  readonly name: string;
  /** The pool's id of the task that names the file. */
  readonly taskId?: number | undefined;
}

export const logPathOf = (journal: string): string => `${journal}.reads`;

const LINE_FEED = 10;

/** The journal's end of the log. Only the run that holds the lock may create it. */
export class ReadLog {
  private readonly path: string;
  private readonly file: number;
  /** The number of bytes whose reports are stored. */
  private position = 0;

  constructor(path: string) {
    this.path = path;
    // A worker process of a killed run may still write to the old file.
    rmSync(path, { force: true });
    this.file = openSync(path, 'wx+', 0o600);
  }

  /**
   * Passes the new reports to `store`. If that throws, they come again in the next call.
   *
   * @throws Error: the log was deleted, which makes the workers stop reporting.
   */
  consume(store: (reports: FileReport[]) => void): void {
    const { size, nlink } = fstatSync(this.file);
    if (nlink === 0) throw new Error(`${this.path} was deleted during the run`);
    const buffer = Buffer.allocUnsafe(size - this.position);
    const bytes = buffer.subarray(0, buffer.length && readSync(this.file, buffer, { position: this.position }));
    // A worker may be in the middle of a line.
    const length = bytes.lastIndexOf(LINE_FEED) + 1;
    const lines = bytes.toString('utf8', 0, length).split('\n').slice(0, -1);
    store(lines.map((line) => JSON.parse(line)));
    this.position += length;
  }

  close(): void {
    closeSync(this.file);
    tryOr(() => rmSync(this.path));
  }
}
