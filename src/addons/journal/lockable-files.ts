// Which files the journal must not open. Outside Windows, closing any descriptor of a file drops all locks that the
// process has on it, in whichever thread, and another client could then corrupt a database.

import { basename } from 'node:path';

/** Every database consists of whole pages, of this size or a multiple. */
const SMALLEST_PAGE = 512n;
/** These are locked too, and have other sizes: the side files of LMDB, SQLite and DuckDB, and a file with a pid. */
const LOCK_NAME = /([-.]lock|lock\.mdb|-shm|\.wal|\.pid)$/;
/** Of a few hundred such files, one consists of whole pages by chance, and a checkout would repeat its tasks. */
const CODE = /\.([cm]?[jt]sx?|node|wasm|s?css)$/i;
const DOCUMENT = /\.((nd|geo)?json|jsonl|mdx?|txt|[ct]sv|html?|xml|ya?ml|toml|pdf|docx|xlsx|pptx)$/i;
const PICTURE = /\.(svg|png|jpe?g|gif|webp|avif|heic|tiff?)$/i;

export const hasWholePages = (size: bigint): boolean => size % SMALLEST_PAGE === 0n;

/** Whether a file may be a database or its lock. */
export function mayBeLocked(path: string, size: bigint): boolean {
  if (LOCK_NAME.test(path) && basename(path) !== 'yarn.lock') return true;
  return hasWholePages(size) && ![CODE, DOCUMENT, PICTURE].some((extension) => extension.test(path));
}
