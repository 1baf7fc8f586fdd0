// The version of a file, as a worker reports it and a journal checks it. Journals store these hashes, so the same file
// must give the same hash in every later release.

import { createHash, hash } from 'node:crypto';
import fs, { type BigIntStats } from 'node:fs';
import { tryOr } from '../../utils/try-or.js';

// In a worker, these are taken before they are wrapped.
const { closeSync, openSync, readdirSync, readFileSync, readlinkSync, readSync, statSync } = fs;

/**
 * What a dependency covers of its path:
 * - `content`: the bytes of a file, or that it is missing.
 * - `module`: likewise, but not the kind of its line ends, which Git may change.
 * - `link`: where a symbolic link leads.
 * - `names`, `tree`: the names in a folder, without or with those in its subfolders.
 */
export type Aspect = 'content' | 'module' | 'link' | 'names' | 'tree';

export interface Fingerprint {
  readonly hash: string;
  /** If a file still has this stamp, it still has this hash, and need not be read. Empty if that is not certain. */
  readonly stamp: string;
}

export const MISSING = 'missing';
/** The hash of a file whose version is not known. It equals none that `fingerprintOf` returns. */
export const UNKNOWN = 'unknown';
export const OPEN_DATABASE = 'open database';

/** Hashing a larger file could time a task out, so its stamp stands for its content. */
const MAX_HASHED_BYTES = 256 * 2 ** 20;
/** FAT, the coarsest file system, stores times in these steps. A newer file could change again and keep its stamp. */
const TICK_MS = 2000;

export const statusOf = (path: string): BigIntStats | undefined =>
  tryOr(() => statSync(path, { bigint: true, throwIfNoEntry: false }));

/** Unlike the time of modification, the time of change cannot be set back. */
export const stampOf = ({ size, ino, ctimeNs }: BigIntStats): string => `${size} ${ino} ${ctimeNs}`;

/** @param known - an earlier fingerprint of the file, which is returned if its stamp still holds */
export function fingerprintOf(path: string, aspect: Aspect, known?: Fingerprint): Fingerprint {
  if (aspect === 'link') return { hash: tryOr(() => hashOf(readlinkSync(path))) ?? MISSING, stamp: '' };
  if (aspect === 'names' || aspect === 'tree') {
    const names = tryOr(() => readdirSync(path, { recursive: aspect === 'tree' }));
    return { hash: names ? hashOf(names.sort().join('\0')) : MISSING, stamp: '' };
  }
  const status = statusOf(path);
  // Reading a pipe would take its content from the worker.
  if (!status?.isFile()) return { hash: status ? 'no file' : MISSING, stamp: '' };
  const stamp = Date.now() - Number(status.ctimeMs) < TICK_MS ? '' : stampOf(status);
  if (stamp && stamp === known?.stamp) return known;
  if (status.size > MAX_HASHED_BYTES) return { hash: stampOf(status), stamp };
  // Closing a file drops all locks that this process has on it, and another client could then delete SQLite's log.
  if (statusOf(`${path}-wal`)) return { hash: OPEN_DATABASE, stamp: '' };
  const contentHash = tryOr(() => (aspect === 'module' ? hashOfModule(path) : hashOfFile(path)));
  return contentHash ? { hash: contentHash, stamp } : { hash: 'unreadable', stamp: '' };
}

/** 132 bits of SHA-256 keep the table small. */
const HASH_LENGTH = 22;

const hashOf = (content: string | Uint8Array): string => hash('sha256', content, 'base64').slice(0, HASH_LENGTH);

/** Latin-1 keeps all other bytes as they are. */
const hashOfModule = (path: string): string =>
  hashOf(Buffer.from(readFileSync(path, 'latin1').replaceAll('\r\n', '\n'), 'latin1'));

let chunk: Buffer | undefined;

function hashOfFile(path: string): string {
  chunk ??= Buffer.allocUnsafe(2 ** 18);
  const content = createHash('sha256');
  const file = openSync(path, 'r');
  try {
    for (let length = readSync(file, chunk); length > 0; length = readSync(file, chunk)) {
      content.update(chunk.subarray(0, length));
    }
  } finally {
    closeSync(file);
  }
  return content.digest('base64').slice(0, HASH_LENGTH);
}
