import { readlinkSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { JournalError } from './journal-error.js';

/**
 * Returns where a journal really is, so that two names of one file have one lock. Symbolic links are followed, also to a
 * file that does not exist yet.
 *
 * @throws JournalError: there is no folder for it, or it is no file
 */
export function realPath(path: string): string {
  let real: string;
  try {
    real = follow(path);
  } catch (error) {
    throw new JournalError(path, `the journal ${path} cannot be found: ${(error as Error).message}`, { cause: error });
  }
  const folder = dirname(real);
  if (!isThere(folder)) {
    throw new JournalError(path, `the journal ${path} cannot be made: make the folder ${folder} first`);
  }
  if (isThere(real) && !statSync(real).isFile()) {
    throw new JournalError(
      path,
      `${path} cannot be a journal, because it is a folder or a device: give the path of a file`,
    );
  }
  return real;
}

function follow(path: string): string {
  if (isThere(path)) return realpathSync(path);
  const target = targetOf(path);
  if (target !== undefined) return follow(resolve(dirname(path), target));
  const folder = resolve(dirname(path));
  return join(isThere(folder) ? realpathSync(folder) : folder, basename(path));
}

/** @throws Error: the path cannot be looked at */
const isThere = (path: string): boolean => statSync(path, { throwIfNoEntry: false }) !== undefined;

/** Returns where a symbolic link leads; undefined if there is none. */
function targetOf(path: string): string | undefined {
  try {
    return readlinkSync(path);
  } catch {
    return undefined;
  }
}
