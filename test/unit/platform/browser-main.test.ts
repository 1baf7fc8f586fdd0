import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { encodeError } from '../../../src/base/wire/encode-error.js';
import { nextTurn } from '../../../src/platform/next-turn.js';
import type { RawThread } from '../../../src/platform/platform-types.js';
import type { Notice } from '../../../src/platform/thread-notices.js';
import { waitUntil } from '../../support/wait-for.js';

vi.mock('threads', () => ({}));
const { startThread } = await import('../../../src/platform/browser/browser-main.js');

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

/** Grants the lock that the page has requested: the browser does so when the worker is gone. */
let release: (() => void) | undefined;
let worker: FakeWorker;
let thread: RawThread;
let log: unknown[];

beforeEach(() => {
  release = undefined;
  const request = (_name: string, _options: object, granted: () => void): Promise<void> => {
    release = granted;
    return Promise.resolve();
  };
  vi.stubGlobal('navigator', { locks: { request } });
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
  vi.unstubAllGlobals();
});

it('reports the end of a worker that closes itself, with what the worker was running', () => {
  worker.says({ type: 'closed', running: [3] });
  expect(log).toEqual([['exit', 3]]);
  // It closes itself. Browsers may drop what a terminated worker has sent elsewhere.
  expect(worker.terminations).toBe(0);
});

it('reports the error that a worker died of before its end', () => {
  worker.says({ type: 'died', error: encodeError(new RangeError('no')), running: [] });
  expect(log).toEqual(['RangeError: no', ['exit']]);
});

it.each([
  ['vanished', () => release?.()],
  ['was terminated', () => void thread.terminate()],
])('waits for all frames of a worker that %s, although they arrive one in each turn', async (_, end) => {
  worker.says({ type: 'alive', lock: 'a lock' });
  end();
  for (let frame = 0; frame < 20; frame++) {
    worker.dispatchEvent(new MessageEvent('message', { data: { type: 'result' } }));
    await new Promise<void>((resolve) => nextTurn(resolve));
    expect(log).toEqual([]);
  }
  await waitUntil(() => log.length > 0);
  expect(log).toEqual(['exit']);
});
