import { readlinkSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { JournalError } from './journal-error.js';

/**
 * Resolves the path of a journal, so that all paths to one file share one lock. Symbolic links are followed, also to a
 * file that does not exist yet.
 *
 * @throws JournalError: its directory does not exist, or it is not a regular file
 */
export function realPath(path: string): string {
  let real: string;
  try {
    real = follow(path);
  } catch (error) {
    throw new JournalError(path, `the journal ${path} cannot be found: ${(error as Error).message}`, { cause: error });
  }
  const folder = dirname(real);
  if (!exists(folder)) {
    throw new JournalError(path, `the journal ${path} cannot be created: create the folder ${folder} first`);
  }
  if (exists(real) && !statSync(real).isFile()) {
    throw new JournalError(
      path,
      `${path} cannot be a journal, because it is a directory or a device: specify a file path`,
    );
  }
  return real;
}

function follow(path: string): string {
  if (exists(path)) return realpathSync(path);
  const target = targetOf(path);
  if (target !== undefined) return follow(resolve(dirname(path), target));
  const folder = resolve(dirname(path));
  return join(exists(folder) ? realpathSync(folder) : folder, basename(path));
}

/** @throws Error: the path cannot be accessed */
const exists = (path: string): boolean => statSync(path, { throwIfNoEntry: false }) !== undefined;

/** Returns the target of a symbolic link, or undefined if the path is not one. */
function targetOf(path: string): string | undefined {
  try {
    return readlinkSync(path);
  } catch {
    return undefined;
  }
}
