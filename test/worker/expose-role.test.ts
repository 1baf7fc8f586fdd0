import { exposeScheduler, exposeSolver } from 'rearguard/worker';
import { describe, expect, test } from 'vitest';

describe.each([
  ['exposeSolver', exposeSolver],
  ['exposeScheduler', exposeScheduler],
])('%s', (name, expose) => {
  test.each([
    [undefined, 'undefined'],
    [null, 'null'],
    ['solve', 'string'],
    [{ solve: () => 1 }, 'object'],
  ])('rejects %s synchronously, and shows the received value', (given, words) => {
    expect(() => expose(given as never)).toThrow(
      new TypeError(`${name}: its first argument must be a function, not ${words}`),
    );
  });

  test('accepts a function, and does nothing outside a worker', () => {
    const given = (): number[] => [1];
    expect(Object.values(expose(given))).toContain(given);
  });
});

test.each([
  ['setUp', { setUp() {} }],
  ['onbroadcast', { setup() {}, onbroadcast() {} }],
  ['init', { init() {} }],
  ['(a function)', () => undefined],
])('exposeSolver rejects the hook %s', (name, hooks) => {
  expect(() => exposeSolver((task: number) => task, hooks as never)).toThrow(
    new TypeError(`unknown hook ${name}: did you mean { setup, teardown, onBroadcast, serializer }?`),
  );
});
