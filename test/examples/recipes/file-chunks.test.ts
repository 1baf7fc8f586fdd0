import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { splitLines } from '../../../examples/recipes/chunks.js';
import { pieces, readPiece } from '../../../examples/recipes/pieces.js';
import { temporaryFolder } from '../../support/programs.js';

test.each([
  ['lines of all lengths', Array.from({ length: 300 }, (_, n) => 'ä'.repeat(n % 17)).join('\n')],
  ['a last line with a line break', 'one\ntwo\n'],
  ['one line longer than a chunk and than the window', 'x'.repeat(40_000)],
  ['Windows line breaks', 'one\r\ntwo\r\nthree'],
])('splits %s into chunks of whole lines that add up to the file', async (_, text) => {
  const path = join(temporaryFolder(), 'file');
  writeFileSync(path, text);
  const bytes = Buffer.from(text);
  for (const size of [1, 2, 7, 64, 100_000]) {
    const parts: string[] = [];
    for await (const { from, to } of pieces(path, size)) parts.push(bytes.subarray(from, to).toString());
    expect(parts.join('')).toBe(text);
    expect(parts.slice(0, -1).filter((part) => !part.endsWith('\n'))).toEqual([]);
  }
});

test('an empty file has no chunks', async () => {
  const path = join(temporaryFolder(), 'file');
  writeFileSync(path, '');
  expect(await pieces(path, 10).next()).toEqual({ done: true, value: undefined });
});

test('the source fails if the file is truncated between two pieces', async () => {
  const path = join(temporaryFolder(), 'file');
  writeFileSync(path, 'line\n'.repeat(20));
  const source = pieces(path, 10);
  await source.next();
  truncateSync(path, 20);
  await expect(source.next()).rejects.toThrow(`${path} was truncated during the job: expected at least 100 bytes`);
});

test.each([0, 7])('reading a piece fails if the file has only %i bytes left', async (size) => {
  const path = join(temporaryFolder(), 'file');
  writeFileSync(path, 'x'.repeat(size));
  await expect(readPiece({ path, from: 5, to: 10 })).rejects.toThrow(`${path} was truncated`);
});

test('drops byte order marks and carriage returns only at the edges of a line', () => {
  expect(splitLines(Buffer.from('\uFEFFa\r\n\r\n\uFEFFb\r\uFEFFc\r'))).toEqual(['a', '', 'b\r\uFEFFc']);
});

test('keeps the bytes of a line that is not UTF-8, and decodes its neighbours', () => {
  const invalid = Buffer.from('bär', 'latin1');
  const chunk = Buffer.concat([Buffer.from('\uFEFFä\r\n'), invalid, Buffer.from('\n\uFFFD\r\n')]);
  expect(splitLines(chunk)).toEqual(['ä', invalid, '\uFFFD']);
});
