// The files into which all processes of a seed write what they do, a line at a time.
import { appendFileSync, closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';

/** Milliseconds on a clock that is the same in all processes. */
export const now = () => Number(process.hrtime.bigint()) / 1e6;

export const write = (folder, name, line) => appendFileSync(join(folder, name), `${line}\n`);

/** Returns a function that returns all lines of a file so far. It reads only what is new. */
export function follow(folder, name) {
  const lines = [];
  let offset = 0;
  return () => {
    const file = openSync(join(folder, name), 'a+');
    const bytes = Buffer.alloc(fstatSync(file).size - offset);
    readSync(file, bytes, 0, bytes.length, offset);
    closeSync(file);
    const whole = bytes.lastIndexOf('\n') + 1;
    offset += whole;
    for (const line of bytes.toString('utf8', 0, whole).split('\n').slice(0, -1)) lines.push(line);
    return lines;
  };
}
