import { expect, test } from 'vitest';
import { describeThrown } from '../../../src/errors.js';

test.each([
  [new RangeError('too far'), 'RangeError: too far'],
  ['a string', 'a string'],
  [undefined, 'undefined'],
  [Object.create(null), 'a value that cannot be converted to a string'],
  [{ code: 7 }, '{"code":7}'],
  [{ text: 'x'.repeat(500) }, `{"text":"${'x'.repeat(191)}…`],
  [{ big: 1n }, 'a value that cannot be converted to a string'],
  [Symbol('s'), 'Symbol(s)'],
])('describes any thrown value in one line: %#', (thrown, text) => {
  expect(describeThrown(thrown)).toBe(text);
});
