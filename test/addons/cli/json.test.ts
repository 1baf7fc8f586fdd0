import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { jsonLine, parseJson, plainLine, taskLine } from '../../../src/addons/cli/json.js';
import { taskIdentity } from '../../../src/addons/cli/run-tasks.js';

const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);

describe('a line of JSON', () => {
  it.each([
    '9007199254740993',
    '{"id":-1830000000000000001,"a":[9007199254740991,1.5e+300,5e-324,0.30000000000000004]}',
    '{"__proto__":18446744073709551615,"a\\\\":"\\",12345678901234567890.123456789"}',
    nested(1_000),
  ])('round-trips unchanged: %.50s', (line) => {
    expect(jsonLine(parseJson(line))).toBe(line);
  });

  it('uses a bigint only where a number would lose precision', () => {
    expect(parseJson('[9007199254740991, 9007199254740992, 1e21]')).toEqual([2 ** 53 - 1, 2n ** 53n, 1e21]);
  });

  it('can contain any double, as printed by JavaScript or C', () => {
    fc.assert(
      fc.property(fc.double({ noNaN: true, noDefaultInfinity: true }), (number) =>
        [undefined, 16, 30].every((digits) => parseJson(number.toExponential(digits)) === number),
      ),
    );
    // Exactly 1.00000762939453125, rounded to even.
    expect(parseJson('[1.0000076293945312, 1.500000000000000000000, 0.0e999]')).toEqual([1 + 2 ** -17, 1.5, 0]);
  });

  it.each(['1e400', '-1e-400', '99999999999999.99', '9007199254740993.0', '0.33333333333333333333'])(
    'is rejected if it contains %s, which parsing would alter',
    (number) => expect(() => parseJson(`{"a": ${number}}`)).toThrow(`the number ${number} would become`),
  );

  it('is rejected if it is too deep', () => {
    expect(() => parseJson(nested(1_001))).toThrow('nested more than 1000 levels deep');
  });

  it.each([undefined, 'id'])('gets a different id than a line with an adjacent id (field %s)', (field) => {
    const [a, b] = [1, 2].map((last) => taskIdentity(field)(parseJson(`{"id":183000000000000000${last}}`)));
    expect(a).not.toBe(b);
  });
});

describe('a result', () => {
  it.each([
    [Buffer.from('hi'), '"aGk="'],
    [new DataView(Uint8Array.of(0, 104, 105).buffer, 1), '"aGk="'],
    [{ a: Uint8Array.of(104, 105).buffer, b: undefined }, '{"a":"aGk="}'],
    [Float32Array.of(1.5, Number.NaN), '[1.5,"NaN"]'],
    [BigInt64Array.of(-1n), '[-1]'],
    [[-Infinity, undefined, Object(2n), /a/g], '["-Infinity",null,2,"/a/g"]'],
    [new Map([[1, new Set([new Date(0)])]]), '[[1,["1970-01-01T00:00:00.000Z"]]]'],
    [new RangeError('no'), '{"name":"RangeError","message":"no"}'],
    [undefined, 'null'],
  ])('keeps its meaning: %o', (value, line) => {
    expect(jsonLine(value)).toBe(line);
  });

  it('that consists of bytes is printed unchanged in text mode', () => {
    expect(plainLine(Uint8Array.of(0, 255).subarray(1))).toEqual(Buffer.of(255));
  });

  it('can contain a repeated reference, but not a cycle or a Blob', () => {
    const part: unknown[] = [1n];
    expect(jsonLine([part, part])).toBe('[[1],[1]]');
    expect(() => jsonLine([new Blob([])])).toThrow('it contains a Blob');
    part.push(part);
    expect(() => jsonLine(part)).toThrow('it contains a circular reference');
    expect(taskLine(part)).toBe('"a task that is not serializable as JSON: it contains a circular reference"');
  });

  it('has a depth limit that does not depend on the stack size', () => {
    expect(jsonLine(JSON.parse(nested(2_000)))).toBe(nested(2_000));
    expect(() => jsonLine(JSON.parse(nested(2_001)))).toThrow('nested more than 2000 levels deep');
  });
});

it('gives equal tasks distinct ids, which do not depend on the order of the input', () => {
  const tasks = ['a', 'a\0b', 'a\0c', 'a', '\ud800', '\ud801', '', 'a'];
  const idsOf = (input: string[]) => new Set(input.map(taskIdentity(undefined)));
  expect(idsOf(tasks).size).toBe(tasks.length);
  expect(idsOf(tasks.toReversed())).toEqual(idsOf(tasks));
});
