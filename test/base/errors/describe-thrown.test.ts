import { expect, test } from 'vitest';
import { describeThrown } from '../../../src/base/errors/describe-thrown.js';

test.each([
  [new RangeError('too far'), 'RangeError: too far'],
  ['a string', 'a string'],
  [undefined, 'undefined'],
  [Object.create(null), 'something that has no text'],
  [{ code: 7 }, '{"code":7}'],
  [{ text: 'x'.repeat(500) }, `{"text":"${'x'.repeat(191)}…`],
  [{ big: 1n }, 'something that has no text'],
  [Symbol('s'), 'Symbol(s)'],
])('there is a line of text for whatever was thrown: %#', (thrown, text) => {
  expect(describeThrown(thrown)).toBe(text);
});
