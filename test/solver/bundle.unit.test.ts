import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../support/programs.js';

// Each file costs a worker time at startup, and Parcel would run a shared chunk too early.
it('builds rearguard/worker for Node without chunks', () => {
  expect(readFileSync(join(ROOT, 'dist/node/worker.js'), 'utf8').match(/"\.\/chunks\/.*"/g)).toBeNull();
});
