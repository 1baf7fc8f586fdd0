import type * as Sqlite from '@photostructure/sqlite';
import { loadSqlite } from './load-sqlite.js';

export type SqlValue = string | number | Uint8Array | null;

export const SQLITE_BUSY = 5;
export const SQLITE_CORRUPT = 11;
export const SQLITE_NOTADB = 26;

/** Returns the primary result code of an error from SQLite, or 0 for any other error. */
export const resultCode = (error: unknown): number => (Object(error).errcode ?? 0) & 0xff;

/**
 * A SQLite connection that caches its statements. The file has the schema name `db`.
 *
 * The last version of the binding for Node 20 keeps a closed file open until its statements are garbage collected.
 * So the file is attached to an in-memory database, because detaching closes it immediately.
 */
export class Database {
  private readonly connection: Sqlite.DatabaseSyncInstance;
  private readonly statements = new Map<string, Sqlite.StatementSyncInstance>();

  /**
   * @param location - a path or a `file:` URI. An empty string creates a temporary file.
   * @param timeout - how long to wait for a lock of another connection, in milliseconds.
   */
  constructor(location: string, timeout = 5_000) {
    const { DatabaseSync } = loadSqlite();
    this.connection = new DatabaseSync(':memory:', { timeout });
    try {
      this.run('ATTACH ? AS db', location);
    } catch (error) {
      this.connection.close();
      throw error;
    }
  }

  exec(sql: string): void {
    this.connection.exec(sql);
  }

  /** Returns the number of changed rows. */
  run(sql: string, ...parameters: SqlValue[]): number {
    return Number(this.prepare(sql).run(...parameters).changes);
  }

  /** Returns the first row, if there is one. */
  get<Row>(sql: string, ...parameters: SqlValue[]): Row | undefined {
    return this.prepare(sql).get(...parameters);
  }

  /** Returns the first column of the first row, if there is one. */
  value<V>(sql: string, ...parameters: SqlValue[]): V {
    const row = this.get<object>(sql, ...parameters);
    return row && Object.values(row)[0];
  }

  iterate<Row>(sql: string, ...parameters: SqlValue[]): Iterable<Row> {
    return this.prepare(sql).iterate(...parameters);
  }

  /** Lets the queries in `work` share one read lock, which makes small ones three times as fast. */
  withReadLock(work: () => void): void {
    this.run('BEGIN');
    try {
      work();
    } finally {
      this.rollBack();
    }
  }

  /** Commits before it returns. If it is called inside `withReadLock`, it releases that lock first. */
  transaction<V>(work: () => V): V {
    this.rollBack();
    this.run('BEGIN IMMEDIATE');
    try {
      const result = work();
      this.run('COMMIT');
      return result;
    } finally {
      this.rollBack();
    }
  }

  close(): void {
    this.rollBack();
    this.exec('DETACH db');
    this.connection.close();
  }

  private rollBack(): void {
    if (this.connection.isOpen && this.connection.isTransaction) this.run('ROLLBACK');
  }

  private prepare(sql: string): Sqlite.StatementSyncInstance {
    let statement = this.statements.get(sql);
    if (!statement) {
      statement = this.connection.prepare(sql);
      this.statements.set(sql, statement);
    }
    return statement;
  }
}
