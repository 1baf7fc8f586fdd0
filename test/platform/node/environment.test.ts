import { createPool, solveWith } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom, of } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { expectedUncaughtErrors } from '../../../src/platform/node/signals.js';
import { fixture } from '../../support/pools.js';

describe('the environment of a worker', () => {
  it('takes options from a class or from defaults', async () => {
    class Options {
      processResult(n: number): number {
        return n * 10;
      }
    }
    const same = inlineWorker((n: number) => n);
    expect(await lastValueFrom(of(1).pipe(solveWith(same, new Options())))).toBe(10);
    const pool = createPool(
      fixture('environment/environment.worker.mjs'),
      Object.create({ size: 1, env: Object.create({ COLOUR: 'red' }) }),
    );
    expect(await pool.run(0)).toMatchObject({ colour: 'red' });
    await pool.close();
  });

  it.each([new Map([['KEY', 'secret']]), new URLSearchParams('KEY=secret'), Promise.resolve({})])(
    'rejects an env whose variables are not properties, without printing them (%#)',
    (env) => {
      const message = expect.stringMatching(/^env must be an object of strings .*: got an instance of \w+$/);
      expect(() => createPool(fixture('plain.worker.mjs'), { env: env as never })).toThrow(
        expect.objectContaining({ name: 'OptionError', option: 'env', given: undefined, message }),
      );
    },
  );
});

describe('expected uncaught errors', () => {
  /** Creates a fake process that the test controls. */
  function scene({ others = false } = {}) {
    const listeners: ((error: unknown) => void)[] = [];
    const rethrown: unknown[] = [];
    const written: string[] = [];
    let exit: (() => void) | undefined;
    let later: (() => void) | undefined;
    const expectUncaught = expectedUncaughtErrors({
      listen(observed) {
        listeners.push(observed);
        return () => void listeners.splice(listeners.indexOf(observed), 1);
      },
      hasOthers: () => others,
      rethrow: (error) => rethrown.push(error),
      atExit(work) {
        exit = work;
        return () => {
          exit = undefined;
        };
      },
      later(work) {
        later = work;
        return () => {
          later = undefined;
        };
      },
      write: (lines) => written.push(...lines),
    });
    const words = (): string[] => {
      exit?.();
      return written;
    };
    const time = { passes: () => later?.(), isAwaited: () => later !== undefined };
    return { expectUncaught, listeners, rethrown, words, time, written, uncaught: (e: unknown) => listeners[0]?.(e) };
  }

  it('are each reported once at the end, with the errors they caused, by one listener', () => {
    const { expectUncaught, listeners, rethrown, words, uncaught } = scene();
    expect(listeners).toHaveLength(0);
    const one = new Error('one');
    expectUncaught(one);
    expectUncaught(new Error('two'));
    expect(listeners).toHaveLength(1);
    uncaught(one);
    uncaught(one);
    uncaught(new Error('of a stream', { cause: new Error('between', { cause: one }) }));
    expect(words()).toEqual(['Error: one', 'Error: of a stream']);
    expect(rethrown).toEqual([]);
  });

  it('do not stop other errors from ending the process', () => {
    for (const other of [new Error('else'), undefined, 'text', { cause: null }]) {
      const { expectUncaught, listeners, rethrown, uncaught } = scene();
      expectUncaught(new Error('one'));
      uncaught(other);
      expect(rethrown).toEqual([other]);
      expect(listeners).toEqual([]);
    }
  });

  it('leave other errors to their listeners', () => {
    const { expectUncaught, listeners, rethrown, uncaught } = scene({ others: true });
    expectUncaught(new Error('one'));
    uncaught(new Error('else'));
    expect(rethrown).toEqual([]);
    expect(listeners).toHaveLength(1);
  });

  it('are reported shortly after the last one can occur, and leave no listener', () => {
    const { expectUncaught, listeners, written, time, uncaught } = scene();
    const one = new Error('one');
    const releaseOne = expectUncaught(one);
    const releaseTwo = expectUncaught(new Error('two'));
    releaseOne();
    releaseOne();
    expect(time.isAwaited()).toBe(false);
    releaseTwo();
    uncaught(one);
    expect([listeners.length, written]).toEqual([1, []]);
    time.passes();
    expect([listeners.length, written]).toEqual([0, ['Error: one']]);
  });

  it('keep the listener where another pool begins to end in that moment', () => {
    const { expectUncaught, listeners, time } = scene();
    expectUncaught(new Error('one'))();
    const release = expectUncaught(new Error('two'));
    expect([listeners.length, time.isAwaited()]).toEqual([1, false]);
    release();
    time.passes();
    expect(listeners).toHaveLength(0);
  });

  it('handle circular causes', () => {
    const { expectUncaught, rethrown, uncaught } = scene();
    expectUncaught(new Error('one'));
    const circle = new Error('circle');
    circle.cause = circle;
    uncaught(circle);
    expect(rethrown).toEqual([circle]);
  });
});
