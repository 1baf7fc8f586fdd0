import { readFile } from 'node:fs/promises';
import { gzipSync } from 'node:zlib';

export default async (file) => gzipSync(await readFile(file)).length;
