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
  const content = await readFile(path, 'utf8');
  return content
    .split(/\n\s*\n/)
    .map((paragraph) => paragraph.trim().replaceAll(/\s+/g, ' '))
    .filter((text) => text !== '')
    .map((text, index) => ({ id: `${basename(path)}#${index + 1}`, text }));
});
