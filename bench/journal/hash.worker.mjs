import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { exposeSolver } from '../../dist/node/worker.js';
import { answeringRollCall } from '../support/roll-call.mjs';

export default exposeSolver(
  answeringRollCall(({ path }) => createHash('sha256').update(readFileSync(path)).digest('hex')),
);
