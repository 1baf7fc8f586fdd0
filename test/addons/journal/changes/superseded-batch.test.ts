import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { countRows } from '../../../fixtures/superseded-batch/job.mjs';
import { folder } from '../../../support/journaled.js';
import { fixture } from '../../../support/pools.js';

it('replays each row once from a journal in which an earlier release has stored a batch twice', async () => {
  const path = join(folder(), 'job.journal');
  copyFileSync(fixture('superseded-batch/superseded.journal'), path);
  expect(await countRows(path, 100)).toEqual({ total: 100, solved: 1 });
  expect(await countRows(path, 100)).toEqual({ total: 100, solved: 0 });
});
