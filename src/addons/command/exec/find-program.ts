import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import process from 'node:process';
import { UsageError } from '../command-line.js';

/** The exit codes by which shells and xargs report a program that cannot be run. */
export const NOT_EXECUTABLE = 126;
export const NOT_FOUND = 127;

/** No command of the run could be started. */
export class ProgramError extends UsageError {
  readonly exitCode: number;
  constructor(message: string, exitCode: number) {
    super(message);
    this.exitCode = exitCode;
  }
}

/**
 * Looks for a program before the run, so that a mistyped name does not fail each task.
 *
 * @throws ProgramError
 */
export function findProgram(name: string): void {
  const { PATH } = process.env;
  // There, the system has more rules.
  if (process.platform === 'win32' || PATH === undefined) return;
  const paths = name.includes('/') ? [name] : PATH.split(delimiter).map((folder) => join(folder, name));
  const found = paths.filter((path) => allows(path, constants.F_OK));
  if (found.some((path) => allows(path, constants.X_OK) && statSync(path).isFile())) return;
  if (found.length > 0) throw new ProgramError(`${found[0]} is not executable`, NOT_EXECUTABLE);
  const hint = /[\s|;<>]/.test(name) ? ': for a script, add --shell' : '';
  throw new ProgramError(`there is no program ${name}${hint}`, NOT_FOUND);
}

function allows(path: string, mode: number): boolean {
  try {
    accessSync(path, mode);
    return true;
  } catch {
    return false;
  }
}
