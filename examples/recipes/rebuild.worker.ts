import { readFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { gzipSync } from 'node:zlib';
import { exposeSolver } from 'rearguard/worker';

/** Compresses one file. */
export default exposeSolver(async (path: string) => ({
  name: basename(path),
  bytes: gzipSync(await readFile(path)),
}));
