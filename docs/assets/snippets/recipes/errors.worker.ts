import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { exposeSolver } from 'rearguard/worker';

/** A range of whole lines in a file: the bytes from `from` (included) to `to` (excluded). */
export interface Piece {
  readonly path: string;
  readonly from: number;
  readonly to: number;
}

/** Counts the error lines in one piece of a log. */
export default exposeSolver(async ({ path, from, to }: Piece, { signal }) => {
  let errors = 0;
  const input = createReadStream(path, { start: from, end: to - 1, signal });
  for await (const line of createInterface({ input })) if (line.includes(' ERROR ')) errors++;
  return errors;
});
