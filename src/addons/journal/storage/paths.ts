// Finds the file of a journal, and checks that a run may write it.

import { accessSync, constants, readlinkSync, realpathSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, resolve, sep } from 'node:path';
import { statOf } from '../../../base/platform/node/file-status.js';
import { tryOr } from '../../../utils/try-or.js';
import { JournalError } from '../journal-error.js';

/**
 * SQLite opens a read-only journal all the same, and leaves side files with its mode, which block later runs too.
 *
 * @throws JournalError: the journal, its folder or one of its side files may not be written.
 */
export function checkWritable(path: string, location: string): void {
  const files = [dirname(location), location, `${location}-wal`, `${location}-shm`];
  const locked = files.filter((file) => exists(file) && !isWritable(file));
  if (locked.length === 0) return;
  const message = `the journal ${path} cannot be written: this user needs permission to write ${locked.join(' and ')}`;
  throw new JournalError(path, message);
}

/**
 * Resolves the path of a journal, so that all paths to one file share one lock. Symbolic links are followed, also to a
 * file that does not exist yet.
 *
 * @throws JournalError: its directory does not exist, or it is not a regular file
 */
export function realPath(path: string): string {
  let real: string;
  try {
    real = followLinks(path);
  } catch (error) {
    throw new JournalError(path, `the journal ${path} cannot be found: ${(error as Error).message}`, { cause: error });
  }
  const folder = dirname(real);
  if (!exists(folder)) {
    throw new JournalError(path, `the journal ${path} cannot be created: create the folder ${folder} first`);
  }
  if (statOf(real)?.isFile() === false) {
    throw new JournalError(
      path,
      `${path} cannot be a journal, because it is a directory or a device: specify a file path`,
    );
  }
  return real;
}

/**
 * Returns the file that the operating system opens or creates for a path.
 *
 * @throws Error: the path cannot be accessed
 */
export function followLinks(path: string): string {
  if (exists(path)) return existingPath(path);
  // Without the folder, there is no link to follow, and no file can be created.
  if (!exists(dirname(path))) return resolve(path);
  // Either the name is unused, or it is a link to a missing file, which would be created at the link's target.
  const folder = existingPath(dirname(path));
  const target = tryOr(() => readlinkSync(path));
  if (target === undefined) return join(folder, basename(path));
  // A relative target is appended as text. `join` would cancel a `..` against the name before it, which is wrong if
  // that name is a link.
  return followLinks(isAbsolute(target) ? target : `${folder}${sep}${target}`);
}

/** Like `realpathSync`, which removes `..` before it follows links. Only Windows itself does that. */
export const existingPath = (path: string): string =>
  process.platform === 'win32' ? realpathSync(path) : realpathSync.native(path);

export function isWritable(path: string): boolean {
  return tryOr(() => {
    accessSync(path, constants.W_OK);
    return true;
  }, false);
}

/** @throws Error: the path cannot be accessed */
const exists = (path: string): boolean => statOf(path) !== undefined;
