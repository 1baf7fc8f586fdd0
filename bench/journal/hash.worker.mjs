import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { exposeSolver } from '../../dist/node/worker.js';

export default exposeSolver(({ path }) => createHash('sha256').update(readFileSync(path)).digest('hex'));
