import { expect, it, vi } from 'vitest';
import { ResumingSource } from '../../../src/addons/nats/durable/resuming-source.js';
import { RunLedger } from '../../../src/addons/nats/durable/run-ledger.js';

it('stays spent, although an iterator says so only once', () => {
  const inner = { request: vi.fn(), close: vi.fn(), dropped: 0, isSpent: vi.fn().mockReturnValueOnce(true) };
  const sink = { next: vi.fn(), end: vi.fn(), fail: vi.fn() };
  const source = new ResumingSource({
    open: () => inner,
    sink,
    patience: undefined,
    canSeek: false,
    isOrdered: false,
    hashOf: () => 0,
    refuse: vi.fn(),
    recognized: vi.fn(),
  });
  source.start(new RunLedger());
  expect([source.isSpent(), source.isSpent()]).toEqual([true, true]);
});
