import { workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { takeUntil, timer } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { inVirtualTime, wait } from '../support/fake-time.js';
import { all } from '../support/pools.js';

// In browsers, this closes the video frames in a value. In Node it does nothing that a test could observe.
const discard = vi.hoisted(() => vi.fn());
vi.mock('#codec', async (original) => ({ ...(await original()), discard }));

it('discards the streamed results that wait for their turn if the consumer leaves', () =>
  inVirtualTime(async () => {
    const worker = inlineWorker(async function* (ms: number) {
      await wait(ms);
      yield `after ${ms} ms`;
    });
    await all(workerPool({ scheduler: [1_000, 10], worker, size: 2, ordered: true }).pipe(takeUntil(timer(500))));
    await wait(1_000);
    expect(discard).toHaveBeenCalledWith(['after 10 ms']);
  }));
