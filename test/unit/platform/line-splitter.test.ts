import fc from 'fast-check';
import { expect, it } from 'vitest';
import { LineSplitter } from '../../../src/platform/node/logs/line-splitter.js';
import type { PrintedText } from '../../../src/platform/node/logs/printed-text.js';

const by = (
  taskId: number | undefined,
  text: string,
  at = 0,
  stream: PrintedText['stream'] = 'stdout',
): PrintedText => ({
  stream,
  text,
  at,
  taskId,
  attempt: taskId === undefined ? undefined : 1,
});

function splitter() {
  const lines: PrintedText[] = [];
  return { lines, texts: () => lines.map(({ text }) => text), made: new LineSplitter((line) => lines.push(line)) };
}

it('puts lines together, whatever pieces they come in', () => {
  const text = fc.array(fc.constantFrom('a', 'é', '😀', ' ', '\n', '\r\n'), { maxLength: 30 });
  fc.assert(
    fc.property(fc.array(text), (pieces) => {
      const { texts, made } = splitter();
      for (const piece of pieces) made.write(by(1, piece.join('')));
      made.finish(() => true);
      const expected = pieces.flat().join('').split(/\r?\n/);
      if (expected.at(-1) === '') expected.pop();
      expect(texts()).toEqual(expected);
    }),
  );
});

it('knows a line break of two characters that comes in two pieces', () => {
  const { texts, made } = splitter();
  for (const piece of ['a\r', '\nb', '\n']) made.write(by(1, piece));
  expect(texts()).toEqual(['a', 'b']);
});

it('dates a line from its beginning', () => {
  const { lines, made } = splitter();
  made.write(by(1, 'a', 10));
  made.write(by(1, 'b\nc\n', 20));
  expect(lines).toMatchObject([
    { text: 'ab', at: 10 },
    { text: 'c', at: 20 },
  ]);
});

it('ends an unfinished line when another task prints to the same stream', () => {
  const { lines, made } = splitter();
  made.write(by(1, 'a'));
  made.write(by(2, 'to the other stream', 0, 'stderr'));
  expect(lines).toEqual([]);
  made.write(by(2, 'b\n'));
  made.write({ ...by(1, 'c'), attempt: 2 });
  made.write({ ...by(1, 'd\n'), attempt: 3 });
  expect(lines.map(({ taskId, attempt, text }) => [taskId, attempt, text])).toEqual([
    [1, 1, 'a'],
    [2, 1, 'b'],
    [1, 2, 'c'],
    [1, 3, 'd'],
  ]);
});

it('cuts a line of more than 16,384 characters, so that memory stays bounded', () => {
  const { texts, made } = splitter();
  for (let i = 0; i < 10; i++) made.write(by(1, '😀'.repeat(5_000)));
  expect(texts().map((text) => [...text].length)).toEqual([16_384, 16_384, 16_384]);
  made.write(by(1, '\n'));
  expect(texts().join('')).toBe('😀'.repeat(50_000));
});
