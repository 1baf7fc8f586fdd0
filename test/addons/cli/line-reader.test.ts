import { Readable } from 'node:stream';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { readLines, UndecodableLine } from '../../../src/addons/cli/input.js';

/** Reads a string in chunks whose lengths cycle through the given values. */
async function linesOf(bytes: Uint8Array, lengths: readonly number[]): Promise<unknown[]> {
  const pieces: Buffer[] = [];
  for (let at = 0, i = 0; at < bytes.length; i++) {
    const length = lengths[i % lengths.length] as number;
    pieces.push(Buffer.from(bytes.subarray(at, at + length)));
    at += length;
  }
  const lines: unknown[] = [];
  for await (const some of readLines(Readable.from(pieces))) lines.push(...some);
  return lines;
}

it('yields the same lines regardless of chunk boundaries', async () => {
  const line = fc.string({ unit: 'grapheme' }).filter((text) => !/[\r\n\ufeff]/.test(text));
  const lengths = fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1 });
  const text = fc.record({
    lines: fc.array(line),
    ending: fc.constantFrom('\n', '\r\n'),
    isCut: fc.boolean(),
    lengths,
  });
  await fc.assert(
    fc.asyncProperty(text, async ({ lines, ending, isCut, lengths }) => {
      const whole = lines.map((each) => each + ending).join('');
      // The last line needs no line break, unless it is empty.
      const input = isCut && lines.at(-1) !== '' ? whole.slice(0, whole.length - ending.length) : whole;
      expect(await linesOf(new TextEncoder().encode(input), lengths)).toEqual(lines);
    }),
  );
});

it('marks the lines that are not UTF-8, and no others', async () => {
  const bytes = Buffer.concat([Buffer.from('ä\n'), Buffer.from([0x61, 0xff]), Buffer.from('\r\nö')]);
  expect(await linesOf(bytes, [100])).toEqual(['ä', new UndecodableLine('a\ufffd'), 'ö']);
});

it('skips a byte order mark at the beginning only', async () => {
  expect(await linesOf(Buffer.from('\ufeffa\n\ufeffb'), [100])).toEqual(['a', '\ufeffb']);
});
