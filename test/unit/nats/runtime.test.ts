import { Serializer } from 'node:v8';
import { openNatsPool, serveWorkers } from 'rearguard/nats';
import { inlineNats, inlineWorker } from 'rearguard/testing';
import { expect, it, vi } from 'vitest';

it('says at once that the runtime cannot serialize, as Bun cannot', ({ onTestFinished }) => {
  const header = vi.spyOn(Serializer.prototype, 'writeHeader').mockImplementation(() => {
    throw new Error('not implemented');
  });
  onTestFinished(() => header.mockRestore());
  const pool = { connection: inlineNats(), name: 'pool' };
  expect(() => openNatsPool(pool)).toThrow('use Node');
  expect(() => serveWorkers({ ...pool, worker: inlineWorker(String) })).toThrow('use Node');
});
