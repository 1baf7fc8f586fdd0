import { resolve } from 'node:path';
import type * as Sqlite from '@photostructure/sqlite';
import { RearguardError } from '../../../base/errors/error-classes.js';

const PACKAGE = '@photostructure/sqlite';

/**
 * Loads the optional SQLite binding. It is a native add-on, so it is loaded in a way that bundlers leave alone.
 *
 * @throws RearguardError: it is not installed.
 */
export function loadSqlite(): typeof Sqlite {
  const { createRequire } = process.getBuiltinModule('node:module');
  // A CommonJS bundle has no URL of its own.
  const load = createRequire(import.meta.url ?? resolve(process.argv[1] ?? 'index.js'));
  try {
    load.resolve(PACKAGE);
  } catch {
    throw new RearguardError(`rearguard/journal needs a package that is not installed: npm install ${PACKAGE}`);
  }
  return load(PACKAGE);
}
