import { afterEach, beforeEach, expect, it } from 'vitest';
import { startThread } from '../../../src/platform/browser/web-worker.js';
import type { RawThread } from '../../../src/platform/types.js';
import { encodeError } from '../../../src/protocol/errors.js';
import type { Notice } from '../../../src/protocol/handshake.js';
import { waitUntil } from '../../support/wait-for.js';

/** A Web Worker that does nothing by itself. */
class FakeWorker extends EventTarget {
  terminations = 0;
  postMessage(): void {}
  terminate(): void {
    this.terminations++;
  }
  says(rearguard: Notice): void {
    this.dispatchEvent(new MessageEvent('message', { data: { rearguard } }));
  }
}

let worker: FakeWorker;
let thread: RawThread;
let log: unknown[];

beforeEach(() => {
  worker = new FakeWorker();
  log = [];
  thread = startThread(
    { kind: 'factory', create: () => worker },
    { name: 'test' },
    {
      message: () => undefined,
      unreadable: () => undefined,
      error: (error) => log.push(String(error)),
      exit: (_code, running) => log.push(running ? ['exit', ...running] : 'exit'),
    },
  );
});
afterEach(async () => {
  await thread.terminate();
  await waitUntil(() => log.flat().includes('exit'));
});

it('reports the exit and the running tasks of a worker that closes itself', () => {
  worker.says({ type: 'closed', running: [3] });
  expect(log).toEqual([['exit', 3]]);
  // It closes itself. Browsers may drop what a terminated worker has sent elsewhere.
  expect(worker.terminations).toBe(0);
});

it('reports the fatal error of a worker before its exit', () => {
  worker.says({ type: 'died', error: encodeError(new RangeError('no')), running: [] });
  expect(log).toEqual(['RangeError: no', ['exit']]);
});
