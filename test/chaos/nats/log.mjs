// The files into which all processes of a seed write what they do, a line at a time.
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Milliseconds on a clock that is the same in all processes. */
export const now = () => Number(process.hrtime.bigint()) / 1e6;

export const write = (folder, name, line) => appendFileSync(join(folder, name), `${line}\n`);

/** Returns the complete lines of a file. */
export const read = (folder, name) =>
  readFileSync(join(folder, name), { encoding: 'utf8', flag: 'a+' }).split('\n').slice(0, -1);
