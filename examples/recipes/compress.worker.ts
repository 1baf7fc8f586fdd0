import { readFile } from 'node:fs/promises';
import { gzipSync } from 'node:zlib';
import { exposeSolver } from 'rearguard/worker';

/** Validates and compresses one JSON file. */
export default exposeSolver(async (path: string) => {
  const bytes = await readFile(path);
  // The decoder drops a byte order mark, and throws if the file is not UTF-8.
  JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes));
  return { path, bytes: gzipSync(bytes, { level: 9 }) };
});
