import { workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { firstValueFrom } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { fakeTimeForEach, passUntil, settle } from '../../../support/fake-time.js';
import { warnings } from '../../../support/warnings.js';

vi.mock('#development', () => ({ DEVELOPMENT: false }));

fakeTimeForEach();

it('a production build does not warn of a teardown that fails after the last subscriber has left', async () => {
  const warned = warnings();
  const teardown = vi.fn().mockRejectedValue(new Error('disk full'));
  await passUntil(firstValueFrom(workerPool({ scheduler: [1], worker: inlineWorker(String, { teardown }) })));
  await settle();
  expect([teardown.mock.calls.length, warned]).toEqual([1, []]);
});
