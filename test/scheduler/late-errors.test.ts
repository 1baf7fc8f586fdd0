// What a scheduler's thread still does after its last task has been read.
import { fromProcess, fromThread, pullFrom, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { exposeScheduler } from 'rearguard/worker';
import { describe, expect, it } from 'vitest';
import { inVirtualTime, wait } from '../support/fake-time.js';
import { all } from '../support/pools.js';

const REJECTS = new URL('../fixtures/scheduler/rejects.worker.mjs', import.meta.url);

it.each([fromThread, fromProcess])('a rejection in the last turn of a scheduler fails its job: %o', async (start) => {
  const pool$ = workerPool({ scheduler: start(REJECTS), worker: inlineWorker((task: unknown) => task), size: 1 });
  await expect(all(pool$)).rejects.toMatchObject({ message: expect.stringContaining('the log is full') });
});

describe('a scheduler that begins with pullFrom, and is left during a read', () => {
  it('finishes its cleanup, whose error reaches the loop', () =>
    inVirtualTime(async () => {
      async function* rows(): AsyncGenerator<number> {
        try {
          for (let row = 0; ; row++) yield await wait(100).then(() => row);
        } finally {
          await wait(300).then(() => Promise.reject(new Error('commit failed')));
        }
      }
      async function readOne(): Promise<void> {
        for await (const _ of pullFrom(fromThread(exposeScheduler(() => pullFrom(rows))))) break;
      }
      await expect(readOne()).rejects.toThrow('commit failed');
    }));
});
