import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { answeringRollCall } from '../support/roll-call.mjs';

/** The work of both pools. */
export const SOLVERS = {
  parseFile: answeringRollCall((path) => {
    const text = readFileSync(path, 'utf8');
    return { path, text, exports: text.match(/^export\b/gm)?.length ?? 0 };
  }),
  parseLine: answeringRollCall((line) => JSON.parse(line)),
  parseFiles: answeringRollCall((paths) => paths.map(SOLVERS.parseFile)),
  parseLines: answeringRollCall((lines) => lines.map(SOLVERS.parseLine)),
  compress: answeringRollCall((modules) => ({
    archive: gzipSync(JSON.stringify(modules), { level: 1 }),
    count: modules.length,
  })),
};
