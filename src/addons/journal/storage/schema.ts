import { crc32 } from 'node:zlib';
import type { Job } from '../job-identity.js';
import type { SqlValue } from './database.js';

/** "RGJL" in ASCII. It distinguishes a journal from other SQLite databases. */
export const APPLICATION_ID = 0x52474a4c;
export const VERSION = 1;

/** Users query these tables, so the guide documents them, and a change needs a new `VERSION`. */
export const SCHEMA: string = `
PRAGMA db.application_id = ${APPLICATION_ID};
PRAGMA db.user_version = ${VERSION};
CREATE TABLE db.outcomes (
  seq INTEGER PRIMARY KEY,
  number INTEGER,
  id TEXT,
  child INTEGER,
  status TEXT NOT NULL,
  attempts INTEGER NOT NULL,
  worker INTEGER NOT NULL,
  run_time REAL,
  finished_at INTEGER NOT NULL,
  error TEXT,
  task TEXT NOT NULL,
  result TEXT,
  results TEXT,
  failure TEXT,
  checksum INTEGER NOT NULL
);
CREATE UNIQUE INDEX db.outcomes_number ON outcomes (number) WHERE number IS NOT NULL;
CREATE UNIQUE INDEX db.outcomes_id ON outcomes (id) WHERE id IS NOT NULL;
CREATE UNIQUE INDEX db.outcomes_child ON outcomes (child) WHERE child IS NOT NULL;
CREATE TABLE db.child_tasks (child INTEGER PRIMARY KEY, task TEXT NOT NULL, checksum INTEGER NOT NULL);
CREATE TABLE db.meta (key TEXT PRIMARY KEY, value TEXT NOT NULL, checksum INTEGER NOT NULL);`;

/** Identifies a task across runs. `kind` is the column of `outcomes` that holds the value. */
export interface TaskKey {
  readonly kind: 'number' | 'id' | 'child';
  readonly value: number | string;
}

export interface OutcomeRow {
  readonly seq: number;
  readonly number: number | null;
  readonly id: string | Uint8Array | null;
  readonly child: number | null;
  readonly status: 'done' | 'failed';
  readonly attempts: number;
  readonly worker: number;
  readonly run_time: number | null;
  readonly finished_at: number;
  readonly error: string | null;
  readonly task: string;
  readonly result: string | null;
  readonly results: string | null;
  readonly failure: string | null;
}

export interface ChildRow {
  readonly child: number;
  readonly task: string;
}

/** The entries of the table `meta`. */
export interface Meta {
  readonly job: Job & { readonly tasks: 'number' | 'id'; readonly startedAt: number };
  readonly runs: number;
  /** The consumer has acknowledged the outcomes up to the `seq` in `through`, except for these inclusive ranges. */
  readonly delivery: { readonly through: number; readonly except: readonly (readonly [number, number])[] };
}

/** SQLite checks the structure of its file but not the values, so each row ends with a checksum of its other columns. */
export const checksumOf = (columns: readonly SqlValue[]): number => crc32(columns.join('\n'));

/** The binding cuts text at a NUL and replaces lone surrogates, so an id with either is stored as a UTF-16 blob. */
export const encodeKey = ({ value }: TaskKey): SqlValue =>
  typeof value === 'string' && /[\0\p{Surrogate}]/u.test(value) ? new Uint8Array(Buffer.from(value, 'utf16le')) : value;

export const decodeId = (id: string | Uint8Array): string =>
  typeof id === 'string' ? id : Buffer.from(id).toString('utf16le');
