import { closeSync, fdatasync, openSync, statSync } from 'node:fs';
import { promisify } from 'node:util';
import { JournalError } from '../journal-error.js';
import type { SqlValue } from './database.js';
import { JournalReader, storageError } from './journal-reader.js';
import { type ChildRow, checksumOf, encodeKey, type Meta, SCHEMA, type TaskKey } from './schema.js';

/** The encoded values of an outcome. It has either `result`, or `results`, or `error` and `failure`. */
export interface OutcomeTexts {
  readonly task: string;
  readonly result?: string;
  readonly results?: string;
  readonly error?: string;
  readonly failure?: string;
}

export interface NewOutcome {
  readonly key: TaskKey;
  readonly texts: OutcomeTexts;
  readonly attempts: number;
  readonly worker: number;
  readonly runMs: number | undefined;
  readonly children?: readonly ChildRow[] | undefined;
}

const INSERT_OUTCOME = 'INSERT INTO outcomes VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)';

/** The connection of the run that holds the lock. Each write is one transaction, which survives a kill once it returns. */
export class JournalWriter extends JournalReader {
  private readonly realPath: string;
  private readonly syncInterval: number | 'always';
  private readonly onSyncError: (error: Error) => void;
  private syncTimer: ReturnType<typeof setTimeout> | undefined;
  private isClosed = false;
  private run = 0;
  /** Identifies the write-ahead log that this connection has open. */
  private logInode: bigint | undefined;

  constructor(path: string, realPath: string, syncInterval: number | 'always', onSyncError: (error: Error) => void) {
    super(path, realPath);
    this.realPath = realPath;
    this.syncInterval = syncInterval;
    this.onSyncError = onSyncError;
  }

  /** Records the start of a run. Nothing is written before this, so a rejected file stays as it was. */
  startRun(job: Meta['job'], run: number): void {
    const { database } = this;
    database.exec('PRAGMA db.journal_mode = WAL');
    database.exec(`PRAGMA db.synchronous = ${this.syncInterval === 'always' ? 'FULL' : 'NORMAL'}`);
    // Each checkpoint blocks the thread until the disk has it, so the log may grow to 16 MB instead of 4 MB.
    database.exec('PRAGMA wal_autocheckpoint = 4000');
    database.transaction(() => {
      if (this.isNew) {
        database.exec(SCHEMA);
        this.setMeta('delivery', { through: -1, except: [] });
      }
      this.setMeta('job', job);
      this.setMeta('runs', run);
    });
    this.run = run;
    this.logInode = this.findLogInode();
  }

  /** Stores outcomes, numbered from `firstSeq`, together with their child tasks. */
  append(firstSeq: number, outcomes: readonly NewOutcome[]): void {
    const now = Date.now();
    let seq = firstSeq;
    this.write(() => {
      for (const { key, texts, attempts, worker, runMs, children = [] } of outcomes) {
        this.insert(INSERT_OUTCOME, [
          seq++,
          key.kind === 'number' ? key.value : null,
          key.kind === 'id' ? encodeKey(key) : null,
          key.kind === 'child' ? key.value : null,
          texts.failure === undefined ? 'done' : 'failed',
          attempts,
          worker,
          runMs === undefined ? null : Math.round(runMs * 1000) / 1000,
          now,
          texts.error ?? null,
          texts.task,
          texts.result ?? null,
          texts.results ?? null,
          texts.failure ?? null,
        ]);
        for (const { child, task } of children) this.insert('INSERT INTO child_tasks VALUES (?, ?, ?)', [child, task]);
      }
    });
  }

  /** Returns the number of deleted outcomes. */
  deleteFailed(): number {
    return this.write(() => this.database.run("DELETE FROM outcomes WHERE status = 'failed'"));
  }

  deleteOutcome(seq: number): void {
    this.write(() => this.database.run('DELETE FROM outcomes WHERE seq = ?', seq));
  }

  saveDelivery(delivery: Meta['delivery']): void {
    this.write(() => this.setMeta('delivery', delivery));
  }

  override close(): void {
    this.isClosed = true;
    clearTimeout(this.syncTimer);
    try {
      // SQLite does this by itself only if no reader is connected.
      if (this.run > 0) this.database.exec('PRAGMA db.wal_checkpoint(PASSIVE)');
    } catch {
      // If the disk is full, the outcomes remain in the log, where the next connection finds them.
    }
    super.close();
  }

  private write<V>(work: () => V): V {
    const { database, path, syncInterval } = this;
    if (syncInterval !== 'always') this.syncTimer ??= setTimeout(() => this.sync(), syncInterval).unref();
    try {
      this.checkLog();
      return database.transaction(() => {
        // If the lock file was deleted, a second run may have started. Only the later one may commit.
        if (database.value("SELECT value FROM meta WHERE key = 'runs'") === String(this.run)) return work();
        throw new JournalError(path, `this run has lost the lock of the journal ${path} to another run`);
      });
    } catch (error) {
      throw storageError(path, 'written', error);
    }
  }

  /** SQLite flushes its log by size, not by time. This bounds what a power loss takes, without blocking the thread. */
  private async sync(): Promise<void> {
    this.syncTimer = undefined;
    try {
      this.checkLog();
      const log = openSync(`${this.realPath}-wal`, 'r+');
      await promisify(fdatasync)(log).finally(() => closeSync(log));
    } catch (error) {
      if (!this.isClosed) this.onSyncError(storageError(this.path, 'written', error));
    }
  }

  /** SQLite would keep writing to a log that has been deleted, and a kill would then lose those outcomes. */
  private checkLog(): void {
    if (this.findLogInode() === this.logInode) return;
    throw new JournalError(
      this.path,
      `${this.realPath}-wal was deleted during the run. Other SQLite clients delete it if the job has released its ` +
        'locks by opening the files of the journal: keep the journal outside the directories that the job reads',
    );
  }

  private findLogInode(): bigint | undefined {
    return statSync(`${this.realPath}-wal`, { bigint: true, throwIfNoEntry: false })?.ino;
  }

  private setMeta<Key extends keyof Meta>(key: Key, value: Meta[Key]): void {
    this.insert('REPLACE INTO meta VALUES (?, ?, ?)', [key, JSON.stringify(value)]);
  }

  private insert(sql: string, columns: SqlValue[]): void {
    this.database.run(sql, ...columns, checksumOf(columns));
  }
}
