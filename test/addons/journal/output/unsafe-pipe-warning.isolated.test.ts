import { catchError, concatMap, EMPTY, type OperatorFunction, retry } from 'rxjs';
import { beforeEach, expect, it, vi } from 'vitest';
// This compiles the library before the time limit of the first test starts.
import '../../../support/resumable-rows.js';
import { warnings } from '../../../support/warnings.js';

// A process shows the warning only once, so each test loads the library again.
beforeEach(() => void vi.resetModules());

const WARNING = [
  expect.stringMatching(/UnsafePipeError.*saveWith/),
  { type: 'RearguardWarning', code: 'REARGUARD_UNSAFE_PIPE' },
];

it.each<[string, OperatorFunction<unknown, unknown>]>([
  ['reaches the subscriber', (job$) => job$],
  ['is hidden by catchError', catchError(() => EMPTY)],
  ['is repeated by retry', retry({ count: 3, delay: 1 })],
])('warns at the first refusal, and only then, if the error %s', async (_, handleError) => {
  const { journaledChunks, saveRows } = await import('../../../support/resumable-rows.js');
  const warned = warnings();
  await saveRows(journaledChunks([[0], [1]]));
  expect(warned).toEqual([]);

  const job$ = journaledChunks([[0], [1]]);
  const refused$ = job$.pipe(
    concatMap(async (rows) => rows),
    handleError,
  );
  await Promise.allSettled([refused$.forEach(String)]);
  expect(warned).toEqual([WARNING]);

  await Promise.allSettled([refused$.forEach(String)]);
  expect([await saveRows(job$), warned]).toEqual([[0, 1], [WARNING]]);
});
