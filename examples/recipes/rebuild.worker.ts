import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { exposeSolver } from 'rearguard/worker';

/** Compresses one file of the folder `input`. */
export default exposeSolver(async (name: string) => ({
  name,
  bytes: gzipSync(await readFile(join('input', name))),
}));
