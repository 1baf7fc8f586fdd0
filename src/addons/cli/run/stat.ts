import { type BigIntStats, fstatSync, statSync } from 'node:fs';

/**
 * Returns the status of a path or descriptor that may be a pipe. Undefined if there is no such path.
 *
 * Node keeps the last result of `stat` in a shared array. While that describes a pipe or socket, `require` stops
 * resolving symbolic links, and so misses the dependencies that pnpm has installed. `bigint` results use another array.
 */
export const statOf = (file: string | number): BigIntStats | undefined =>
  typeof file === 'number'
    ? fstatSync(file, { bigint: true })
    : statSync(file, { bigint: true, throwIfNoEntry: false });
