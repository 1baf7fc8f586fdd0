import { expect, it, vi } from 'vitest';
import { leave } from '../../../src/platform/node/node-worker.js';

vi.mock('node:worker_threads', async (original) => ({
  ...(await original<object>()),
  parentPort: {},
  isMainThread: true,
}));

it('leaves a runtime in which the port to the parent cannot be closed, such as Deno', () => {
  const close = vi.fn();
  leave({ close });
  expect(close).toHaveBeenCalledOnce();
});
