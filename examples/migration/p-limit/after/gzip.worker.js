import { readFile } from 'node:fs/promises';
import { gzipSync } from 'node:zlib';
import { exposeSolver } from 'rearguard/worker';

export default exposeSolver(async (file) => gzipSync(await readFile(file)).length);
