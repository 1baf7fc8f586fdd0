import { openSync } from 'node:fs';
import { OptionError } from '../../../base/errors/error-classes.js';

/**
 * Opens a file for writing, which empties it.
 *
 * @throws OptionError: the file cannot be written.
 */
export function openOutput(file: string | URL): number {
  try {
    return openSync(file, 'w');
  } catch (error) {
    throw new OptionError('file', file, `file cannot be written: ${error instanceof Error ? error.message : error}`);
  }
}
