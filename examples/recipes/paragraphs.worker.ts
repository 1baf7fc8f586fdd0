import { isUtf8 } from 'node:buffer';
import { readFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { exposeSolver } from 'rearguard/worker';

export interface Row {
  /** The same in every run, so that a row that comes again can be recognised. */
  readonly id: string;
  readonly text: string;
}

/** Parses a text file into one row for each paragraph. */
export default exposeSolver(async (path: string): Promise<Row[]> => {
  const bytes = await readFile(path);
  // UTF-16 can pass for UTF-8, but it has zero bytes.
  if (!isUtf8(bytes) || bytes.includes(0)) throw new TypeError(`${path} is not UTF-8 text`);
  return bytes
    .toString()
    .split(/\n\s*\n/)
    .map((paragraph) => paragraph.trim().replaceAll(/\s+/g, ' '))
    .filter((text) => text !== '')
    .map((text, index) => ({ id: `${basename(path)}#${index + 1}`, text }));
});
