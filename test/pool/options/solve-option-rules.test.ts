import { describe, expect, test } from 'vitest';
import { OptionError } from '../../../src/errors.js';
import { checkSolveOptions, checkWorkerPoolOptions } from '../../../src/options/check.js';

const key = (): string => 'a';
const priority = (): number => 1;

describe('flow control options', () => {
  test('default to unordered results, serial processResult, no key and no priority', () => {
    expect(checkSolveOptions()).toMatchObject({
      ordered: false,
      processConcurrency: 1,
      key: undefined,
      priority: undefined,
    });
  });

  test('are kept as they are given', () => {
    expect(checkSolveOptions({ ordered: true, key, processConcurrency: 8 })).toMatchObject({
      ordered: true,
      key,
      processConcurrency: 8,
    });
    expect(checkSolveOptions({ priority, key })).toMatchObject({ priority, key });
  });

  test.each([
    ['ordered', 1, 'ordered must be true or false: got 1'],
    ['key', 'id', 'key must be a function: got "id"'],
    ['priority', 5, 'priority must be a function: got 5'],
    ['processConcurrency', 0, 'processConcurrency must be a positive integer: got 0'],
  ])('reject %s: %s', (option, given, message) => {
    expect(() => checkSolveOptions({ [option]: given })).toThrow(message);
  });

  test('reject ordered together with priority, also in workerPool', () => {
    const wanted = expect.objectContaining({ option: 'ordered', given: true });
    const thrown = (check: () => unknown): unknown => {
      try {
        return check();
      } catch (error) {
        return error;
      }
    };
    const poolOptions = { scheduler: [1], worker: new URL('file:///solve.worker.js'), ordered: true, priority };
    const rejections = [
      thrown(() => checkSolveOptions({ ordered: true, priority })),
      thrown(() => checkWorkerPoolOptions(poolOptions, { size: 1 }, ['file:'])),
    ];
    for (const rejection of rejections) {
      expect(rejection).toBeInstanceOf(OptionError);
      expect(rejection).toEqual(wanted);
    }
    expect(checkSolveOptions({ ordered: false, priority }).ordered).toBe(false);
  });
});
