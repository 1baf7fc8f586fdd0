import { createHash } from 'node:crypto';
import { readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { CheckedWorker } from '../../../pool/extension.js';

/** The relative path in an `import`, `export … from` or `require`. */
const IMPORT = /\b(?:from|import|require)\s*(?:\(\s*)?['"`](\.\.?(?:\/[^'"`\n]*)?)['"`]/g;

/**
 * Returns a hash of a worker file and of all files that it imports by a relative path. Where they are, and how their
 * lines end, does not count. Undefined if the worker is a function, or its file cannot be read.
 */
export function workerVersion(worker: CheckedWorker): string | undefined {
  if (worker.kind !== 'url') return undefined;
  const hash = createHash('sha256');
  try {
    const files = new Set(worker.url.protocol === 'file:' ? [realpathSync(fileURLToPath(worker.url))] : []);
    if (files.size === 0) hash.update(worker.url.href);
    for (const file of files) {
      const text = readFileSync(file, 'latin1').replaceAll('\r\n', '\n');
      hash.update(`${text.length} ${text}`);
      for (const [, path] of text.matchAll(IMPORT)) {
        const found = candidates(join(dirname(file), path as string)).find(isFile);
        if (found) files.add(realpathSync(found));
      }
    }
  } catch {
    return undefined;
  }
  return hash.digest('hex').slice(0, 12);
}

const candidates = (path: string): string[] => [
  path,
  path.replace(/js$/, 'ts'),
  ...['.js', '.ts', '.json', '/index.js', '/index.ts'].map((ending) => path + ending),
];

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
