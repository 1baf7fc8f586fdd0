import { statSync } from 'node:fs';
import { RearguardError } from '../../../base/errors/error-classes.js';
import { JournalError } from '../journal-error.js';
import { Database, resultCode, SQLITE_CORRUPT, SQLITE_NOTADB, type SqlValue } from './database.js';
import {
  APPLICATION_ID,
  type ChildRow,
  checksumOf,
  encodeKey,
  type Meta,
  type OutcomeRow,
  SCHEMA,
  type TaskKey,
  VERSION,
} from './schema.js';

/** A scan reads at most this many rows at a time, and stops earlier once it has this many characters. */
const PAGE_ROWS = 256;
const PAGE_LENGTH = 1 << 20;

const FIND = {
  number: 'SELECT seq FROM outcomes WHERE number = ?',
  id: 'SELECT seq FROM outcomes WHERE id = ?',
  child: 'SELECT seq FROM outcomes WHERE child = ?',
};

const notAJournal = (path: string): JournalError =>
  new JournalError(path, `${path} is not a rearguard journal, or its header is corrupt: check the path`);

const corrupt = (path: string, detail: string, advice = 'Restore a backup, or start a new journal'): JournalError =>
  new JournalError(path, `the journal ${path} is corrupt: ${detail}. ${advice}`);

/** Converts an error of SQLite or the file system to a `JournalError`. */
export function storageError(path: string, action: 'opened' | 'read' | 'written', cause: unknown): Error {
  if (cause instanceof RearguardError) return cause;
  const { message } = cause as Error;
  if (resultCode(cause) === SQLITE_NOTADB) return notAJournal(path);
  if (resultCode(cause) === SQLITE_CORRUPT) return corrupt(path, message);
  return new JournalError(path, `the journal ${path} cannot be ${action}: ${message}`, { cause });
}

/** The queries on a journal. Every row that they return has passed its checksum. */
export class JournalReader {
  /** Whether the database had no tables when it was opened. */
  readonly isNew: boolean;
  protected readonly path: string;
  protected readonly database: Database;

  /** `path` is the name for messages, and `location` is what SQLite opens. */
  constructor(path: string, location: string) {
    this.path = path;
    // SQLite treats a file of one byte as empty, and would overwrite it.
    if (statSync(path, { throwIfNoEntry: false })?.size === 1) throw notAJournal(path);
    this.database = new Database(location);
    try {
      this.isNew = this.database.value('PRAGMA db.schema_version') === 0;
      if (!this.isNew) this.checkFormat();
    } catch (error) {
      this.database.close();
      throw error;
    }
  }

  /** Checks the structure of the file and of its tables, and that the indexes match the tables. */
  checkIntegrity(): void {
    const verdict = this.database.value<string>('PRAGMA db.integrity_check(1)');
    if (verdict !== 'ok') throw corrupt(this.path, verdict.replaceAll('\n', ' '));
    for (const table of ['outcomes', 'child_tasks', 'meta']) {
      const sql = this.database.value<string | undefined>('SELECT sql FROM db.sqlite_schema WHERE name = ?', table);
      const isIntact = sql && SCHEMA.includes(sql.replace('CREATE TABLE ', 'CREATE TABLE db.'));
      if (!isIntact) throw corrupt(this.path, `the definition of the table ${table} has changed`);
    }
  }

  meta<Key extends keyof Meta>(key: Key): Meta[Key] {
    const row = this.database.get<{ value: string }>('SELECT * FROM meta WHERE key = ?', key);
    if (!row) throw corrupt(this.path, `the table meta has no row "${key}"`);
    this.verify('meta', Object.values(row));
    return JSON.parse(row.value);
  }

  /** Returns the highest `seq` or `child` of a table, or -1 if it is empty. */
  lastRow(table: 'outcomes' | 'child_tasks'): number {
    return this.database.value(`SELECT ifnull(max(rowid), -1) FROM ${table}`);
  }

  withReadLock(work: () => void): void {
    this.database.withReadLock(work);
  }

  /** Counts outcomes without verifying them. */
  count(status: OutcomeRow['status']): number {
    return this.isNew ? 0 : this.database.value('SELECT count(*) FROM outcomes WHERE status = ?', status);
  }

  /** Returns the `seq` of a task's outcome, if it has one. */
  find(key: TaskKey): number | undefined {
    return this.database.value(FIND[key.kind], encodeKey(key));
  }

  outcome(seq: number): OutcomeRow | undefined {
    const row = this.database.get<OutcomeRow>('SELECT * FROM outcomes WHERE seq = ?', seq);
    if (row) this.verify('outcomes', Object.values(row));
    return row;
  }

  /** Returns the lowest task number, starting at `from`, that has no outcome. */
  nextMissing(from: number): number {
    if (this.find({ kind: 'number', value: from }) === undefined) return from;
    return this.database.value(
      `SELECT number + 1 FROM outcomes AS previous
       WHERE number >= ? AND NOT EXISTS (SELECT 1 FROM outcomes WHERE number = previous.number + 1)
       ORDER BY number LIMIT 1`,
      from,
    );
  }

  /** Iterates over the outcomes that exist now, in the order in which they were stored. */
  outcomes(): Generator<OutcomeRow, undefined> {
    return this.scan('outcomes', this.lastRow('outcomes'));
  }

  /** Iterates over the child tasks that exist now and have no outcome. */
  unfinishedChildren(): Generator<ChildRow, undefined> {
    const condition = 'NOT EXISTS (SELECT 1 FROM outcomes WHERE child = child_tasks.child)';
    return this.scan('child_tasks', this.lastRow('child_tasks'), condition);
  }

  close(): void {
    this.database.close();
  }

  /** Reads in pages, because a statement that stayed open for a slow caller would let the write-ahead log grow. */
  private *scan<Row extends object>(table: string, last: number, condition = 'TRUE'): Generator<Row, undefined> {
    const sql = `SELECT * FROM ${table} WHERE rowid > ? AND rowid <= ? AND ${condition} ORDER BY rowid`;
    let after = -1;
    while (after < last) {
      const page: Row[] = [];
      let length = 0;
      for (const row of this.database.iterate<Row>(sql, after, last)) {
        const columns = Object.values(row);
        this.verify(table, columns);
        after = columns[0];
        for (const column of columns) length += column?.length ?? 0;
        if (page.push(row) === PAGE_ROWS || length >= PAGE_LENGTH) break;
      }
      if (page.length === 0) return;
      yield* page;
    }
  }

  private verify(table: string, columns: readonly SqlValue[]): void {
    if (checksumOf(columns.slice(0, -1)) === columns.at(-1)) return;
    const [key] = columns;
    const advice = table === 'outcomes' ? `To run its task again: DELETE FROM outcomes WHERE seq = ${key}` : undefined;
    throw corrupt(this.path, `row ${key} of the table ${table} does not match its checksum`, advice);
  }

  private checkFormat(): void {
    const { database, path } = this;
    if (database.value('PRAGMA db.application_id') !== APPLICATION_ID) throw notAJournal(path);
    const version = database.value('PRAGMA db.user_version');
    if (version === VERSION) return;
    throw new JournalError(
      path,
      `the journal ${path} has format ${version}, and this version of rearguard reads ${VERSION}`,
    );
  }
}
