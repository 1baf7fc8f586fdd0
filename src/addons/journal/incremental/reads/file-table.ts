// The queries on the tables `files` and `readers`, in which an incremental journal keeps what its workers have read.

import { sep } from 'node:path';
import type { Columns, Database, SqlValue } from '../../storage/connection.js';
import { checksumOf, type FileRow } from '../../storage/schema.js';
import { TOO_NEW } from './fingerprint.js';

const PAGE_ROWS = 256;
const KEY = '(name, path, kind, hash)';
/** A module counts even if a worker has written it, and so does a file that only other tasks name. */
const IS_WRITTEN = "kind != 'module' AND name IN ('', ?)";
/** The content of a file says all that its status did at that time, and still holds after a checkout. */
const DELETE_NEEDLESS_STATUS = `DELETE FROM files WHERE name = ?1 AND path IN (?2, ?3, ?4) AND kind = 'status'
  AND rtrim(hash, '${TOO_NEW}')
  IN (SELECT rtrim(stamp, '${TOO_NEW}') FROM files WHERE name IN ('', ?1) AND path IN (?2, ?3, ?4))`;

const keyOf = ({ path, name, kind, hash }: FileRow): SqlValue[] => [name, path, kind, hash];

const toRow = ([path, name, kind, hash, stamp]: Columns): FileRow => ({ path, name, kind, hash, stamp }) as FileRow;

export class FileTable {
  private readonly database: Database;
  private readonly verify: (columns: readonly SqlValue[]) => void;

  /** @param verify - throws unless the last column of a row is its checksum */
  constructor(database: Database, verify: FileTable['verify']) {
    this.database = database;
    this.verify = verify;
  }

  /** Yields the verified rows. It reads in pages, so that no statement stays open while the caller pauses. */
  *rows(): Generator<FileRow, undefined> {
    const sql = `SELECT * FROM files WHERE ${KEY} > (?, ?, ?, ?) ORDER BY name, path, kind, hash LIMIT ${PAGE_ROWS}`;
    for (let after: SqlValue[] = ['', '', '', '']; ;) {
      const stored = [...this.database.rows(sql, ...after)];
      if (stored.length === 0) return;
      for (const columns of stored) this.verify(columns);
      const page = stored.map(toRow);
      yield* page;
      after = keyOf(page.at(-1) as FileRow);
    }
  }

  /** Returns the rows of the files that any task names by this string. */
  named(name: string, limit = -1): FileRow[] {
    return Array.from(this.database.rows(`SELECT * FROM files WHERE name = ? LIMIT ${limit}`, name), toRow);
  }

  /** Returns the rows of the files that the task of an outcome has named and used. One that it has made has no `kind`. */
  usedBy(seq: number): FileRow[] {
    const sql = 'SELECT path, name, kind, hash, stamp FROM readers LEFT JOIN files USING (name, path) WHERE seq = ?';
    return Array.from(this.database.rows(sql, seq), toRow);
  }

  /** The entry goes when its outcome does. */
  addReader(seq: number, { name, path }: Pick<FileRow, 'path' | 'name'>): void {
    this.database.run('REPLACE INTO readers VALUES (?, ?, ?)', seq, name, path);
  }

  /** Another version of the same file stays, so that the next run finds at least one of them changed. */
  add(row: FileRow): void {
    const columns = [row.path, row.name, row.kind, row.hash, row.stamp];
    this.database.run('REPLACE INTO files VALUES (?, ?, ?, ?, ?, ?)', ...columns, checksumOf(columns));
  }

  /** @param spellings - the three paths under which the file may be stored */
  deleteNeedlessStatus(name: string, spellings: readonly string[]): void {
    this.database.run(DELETE_NEEDLESS_STATUS, name, ...spellings);
  }

  /** Keeps only this version of the file. */
  replace(row: FileRow): void {
    this.database.run('DELETE FROM files WHERE (path, name, kind) = (?, ?, ?)', row.path, row.name, row.kind);
    this.add(row);
  }

  delete(row: FileRow): void {
    this.database.run(`DELETE FROM files WHERE ${KEY} = (?, ?, ?, ?)`, ...keyOf(row));
  }

  /** Forgets a file that a task has written. `name` is the string by which the task names it, or else empty. */
  deleteWritten(path: string, name: string): void {
    this.database.run(`DELETE FROM files WHERE path = ? AND ${IS_WRITTEN}`, path, name);
  }

  deleteInside(folder: string): void {
    const afterSeparator = String.fromCharCode(sep.charCodeAt(0) + 1);
    const sql = `DELETE FROM files WHERE path > ? AND path < ? AND ${IS_WRITTEN}`;
    this.database.run(sql, folder + sep, folder + afterSeparator, '');
  }
}
