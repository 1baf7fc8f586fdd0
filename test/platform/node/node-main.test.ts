import { once } from 'node:events';
import process, { getActiveResourcesInfo } from 'node:process';
import { Worker } from 'node:worker_threads';
import { afterEach, describe, expect, it } from 'vitest';
import { background, clockOrigin, isDevelopment, now } from '#platform';
import * as workerClock from '../../../src/platform/node/worker.js';

const timers = (): number => getActiveResourcesInfo().filter((name) => name === 'Timeout').length;

describe('the clock of this thread', () => {
  it('can be read from a thread that started later, even if the system time has changed', async () => {
    const tell = `
      const { parentPort } = require('node:worker_threads');
      parentPort.postMessage({ now: performance.now(), origin: Number(process.hrtime.bigint()) / 1e6 - performance.now() });`;
    const before = now();
    const [there] = await once(new Worker(tell, { eval: true }), 'message');
    const notified = there.now + (there.origin - clockOrigin());
    expect(notified).toBeGreaterThan(before - 1);
    expect(notified).toBeLessThan(now() + 1);
  });

  it('can be derived from the worker clock', () => {
    const before = now();
    const notified = workerClock.now() + (workerClock.clockOrigin() - clockOrigin());
    expect(notified).toBeGreaterThan(before - 1);
    expect(notified).toBeLessThan(now() + 1);
  });
});

describe('a timer in the background', () => {
  it('keeps no process alive', () => {
    const before = timers();
    const cancel = background(() => undefined, 60_000);
    expect(timers()).toBe(before);
    cancel();
  });

  it('fires, unless it is cancelled', async () => {
    const fired: string[] = [];
    background(() => fired.push('called off'), 0)();
    await new Promise<void>((resolve) => {
      background(() => {
        fired.push('fired');
        resolve();
      }, 1);
    });
    expect(fired).toEqual(['fired']);
  });
});

describe('development', () => {
  const { env } = process;
  afterEach(() => {
    process.env = env;
  });

  it.each([
    ['production', { NODE_ENV: 'production' }, false],
    ['test', { NODE_ENV: 'test' }, true],
    ['not set', {}, true],
    [
      'not allowed to be read',
      {
        get NODE_ENV(): string {
          throw new Error('NotCapable');
        },
      },
      true,
    ],
  ])('when NODE_ENV is %s', (_, given, expected) => {
    process.env = given;
    expect(isDevelopment()).toBe(expected);
  });
});
