import { expect, test } from 'vitest';
import { createAttributeReader } from '../../../src/dispatch/task-lifecycle.js';
import { NO_KEY } from '../../../src/dispatch/types.js';

test('computes nothing if neither key nor priority is set', () => {
  expect(createAttributeReader({})).toBeUndefined();
});

test('computes the key and priority of a task from the options', () => {
  const marks = createAttributeReader<number>({ key: (task) => `k${task}`, priority: (task) => -task });
  expect(marks?.([1, 2])).toEqual([
    { key: 'k1', priority: -1 },
    { key: 'k2', priority: -2 },
  ]);
});

test('defaults to no key and priority 0', () => {
  expect(createAttributeReader({ priority: () => 3 })?.(['a'])).toEqual([{ key: NO_KEY, priority: 3 }]);
  expect(createAttributeReader({ key: () => undefined })?.(['a'])).toEqual([{ key: undefined, priority: 0 }]);
});

test.each([
  [Number.NaN, 'NaN'],
  [Number.POSITIVE_INFINITY, 'Infinity'],
  ['7', '"7"'],
  [undefined, 'undefined'],
])('%s is not a valid priority', (given, shown) => {
  const marks = createAttributeReader({ priority: () => given as number });
  expect(() => marks?.(['a'])).toThrow(`priority must return a finite number: got ${shown}`);
});
