import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';

/** The work of both pools. */
export const SOLVERS = {
  parseFile(path) {
    const text = readFileSync(path, 'utf8');
    return { path, text, exports: text.match(/^export\b/gm)?.length ?? 0 };
  },
  parseLine: (line) => JSON.parse(line),
  compress: (modules) => ({ archive: gzipSync(JSON.stringify(modules), { level: 1 }), count: modules.length }),
};
