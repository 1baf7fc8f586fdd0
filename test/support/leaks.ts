import { readdirSync } from 'node:fs';
import { access } from 'node:fs/promises';
import { afterEach, beforeEach, expect } from 'vitest';

const SIGNALS = ['SIGINT', 'SIGTERM', 'uncaughtException', 'unhandledRejection', 'exit'];

/** Counts what a pool could leave behind in a process. */
function countResources(): Record<string, number> {
  const resources: Record<string, number> = {};
  for (const name of process.getActiveResourcesInfo()) resources[name] = (resources[name] ?? 0) + 1;
  return {
    messagePorts: resources.MessagePort ?? 0,
    timeouts: resources.Timeout ?? 0,
    immediates: resources.Immediate ?? 0,
    threads: process.platform === 'linux' ? readdirSync('/proc/self/task').length : 0,
    signalListeners: SIGNALS.reduce((count, name) => count + process.listenerCount(name), 0),
  };
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

const realSetTimeout = setTimeout;
/** Yields the CPU between two checks. The extra turn lets Node release the timer, which would otherwise count as a leak. */
const pause = (): Promise<void> => new Promise((resolve) => realSetTimeout(resolve, 1)).then(turn);

/** Returns what has increased since `before`. Decreases are ignored, because the test runner's own timers come and go. */
function surplus(before: Record<string, number>): Record<string, number> {
  return Object.fromEntries(Object.entries(countResources()).filter(([name, count]) => count > (before[name] ?? 0)));
}

/** A joined thread stays visible in `/proc` until the kernel removes it, which takes a while on a busy machine. */
const TIMEOUT_MS = 30_000;

/** A clock that a test has replaced is still in place in `afterEach`: `onTestFinished` comes later. */
const realNow = performance.now.bind(performance);

/** Checks after each test that there are no more threads, ports, timers and listeners than before it. A closed port needs a turn or two of the event loop to disappear. */
export function expectNothingLeftBehind(): void {
  let before: Record<string, number>;
  beforeEach(async () => {
    // Start libuv's thread pool, so that its threads do not count as a leak of the first test that uses it.
    await access('.');
    await turn();
    before = countResources();
  });
  afterEach(async () => {
    const until = realNow() + TIMEOUT_MS;
    // The last count is the verdict. Counting again could find the immediate in which Node finalizes the objects of an
    // add-on, because a garbage collection can queue that at any moment.
    let left = surplus(before);
    while (Object.keys(left).length > 0 && realNow() < until) {
      await pause();
      left = surplus(before);
    }
    expect(left).toEqual({});
  });
}
