// Values that an attacker might choose: names that mean something to JavaScript or to the protocol, text that is not
// safe to print, and sizes on both sides of the thresholds at which a codec takes another path.
import * as fc from 'fast-check';
import { BULK_VALUES, bytes } from '../../base/serialization/bulk-values.js';

const words = (text: string): string[] => text.split(' ');

/** If one of these is pasted into generated code, it runs and leaves a trace on a prototype. */
export const CODE_KEYS: string[] = ['"', "'", '`'].map((quote) => `a${quote}:Object.prototype.injected=1,${quote}b`);

const key = fc.constantFrom(
  ...words('a b id __proto__ constructor prototype toString valueOf hasOwnProperty then toJSON length'),
  ...words('subscribe lift next includes href size byteLength name message stack cause errors code'),
  ...words('type rearguard $packed $serialized $encoded __error_marker send transferables value list on'),
  ...words('isRetryAfter delay data 0 1 -1 4294967295 \0 \ud800 "} \\ \u2028 é \u001b[0m'),
  ...CODE_KEYS,
  '',
);

export const shortText: fc.Arbitrary<string> = fc.constantFrom(
  ...words('a result task $$error Error TypeError Function constructor __proto__ 123 1e3 %s </script> aXa aYa'),
  ...words('\0 a\0b \ud800 x\udc00y \ufeffx 😀 é ÿ \u001b[31m \u009b \r\n \n'),
  ' ',
  '',
);

const longText = fc
  .tuple(shortText, fc.constantFrom(6, 17, 33, 127, 255, 1_100, 17_000), shortText)
  .map(([unit, count, end]) => `${unit}q`.repeat(count) + end);

const text = fc.oneof({ arbitrary: shortText, weight: 6 }, longText);

const jsonPrimitive = fc.oneof(text, fc.constantFrom(null, true, false), fc.nat(300), fc.double({ min: 0, max: 1e3 }));

const primitive = fc.oneof(
  jsonPrimitive,
  fc.constantFrom(undefined, -0, -1, 2 ** 31, -(2 ** 31), 2 ** 53, Number.NaN, Infinity, 5e-324, 0n, -1n, 2n ** 70n),
);

const builtInObject = fc.oneof(
  fc.date(),
  fc.constantFrom(/a\/b/giu, ...[1, 's', 2n, false].map(Object)),
  // A small Buffer shares its memory with others.
  shortText.map((content) => Buffer.from(content)),
);

const buffer = fc.tuple(fc.constantFrom(0, 8, 64, 256, 16_384, 40_000), fc.boolean()).map(([size, isResizable]) => {
  const memory: ArrayBuffer = Reflect.construct(ArrayBuffer, [size, isResizable ? { maxByteLength: size + 64 } : {}]);
  new Uint8Array(memory).set(bytes(size));
  return memory;
});

const viewType = fc.constantFrom<new (buffer: ArrayBuffer, offset: number, length: number) => ArrayBufferView>(
  ...[Uint8Array, Int8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array],
  ...[Float32Array, Float64Array, BigInt64Array, DataView],
);

/** Views of one buffer, which may overlap. */
const views = fc
  .tuple(buffer, fc.array(fc.tuple(viewType, fc.nat(), fc.nat()), { minLength: 1, maxLength: 3 }))
  .map(([memory, spans]) =>
    spans.map(([View, start, length]) => {
      const offset = 8 * (start % (memory.byteLength / 8 + 1));
      const elementSize: number = Reflect.get(View, 'BYTES_PER_ELEMENT') ?? 1;
      return new View(memory, offset, length % ((memory.byteLength - offset) / elementSize + 1));
    }),
  );

/** Enough rows with the same keys for the reader to generate code for them. */
export const rowsWith = (keys: string[]): object[] =>
  Array.from({ length: 130 }, (_, at) => Object.fromEntries(keys.map((name) => [name, at % 3 || { polluted: true }])));

const bulk = fc.oneof(
  fc.constantFrom(...BULK_VALUES).map(([, make]) => make()),
  fc.array(key, { minLength: 1, maxLength: 4 }).map(rowsWith),
  fc
    .tuple(fc.constantFrom(63, 64, 255, 256, 400), fc.array(primitive, { minLength: 1, maxLength: 3 }))
    .map(([length, members]) => Array.from({ length }, (_, at) => members[at % members.length])),
);

type Wrap = (inner: unknown) => object;

const wrap = fc.oneof(
  key.map<Wrap>((name) => (inner) => ({ [name]: inner })),
  fc.constantFrom<Wrap>(
    (inner) => [inner],
    (inner) => new Map([[inner, 1]]),
    (inner) => new Set([inner]),
    (inner) => new Error('wrapped', { cause: inner }),
  ),
);

function nest(core: unknown, depth: number, wraps: Wrap[]): unknown {
  let value = core;
  for (let level = 0; level < depth; level++) value = (wraps[level % wraps.length] as Wrap)(value);
  return value;
}

/** Deeper than a recursive serializer can go. */
export const TOO_DEEP_TO_CLONE: unknown = nest(0, 10_000, [(inner) => ({ inner })]);

class Point {
  x = 1;
}

const emptyObject = fc.constantFrom<() => object>(
  () => ({}),
  () => Object.create(null),
  () => new Point(),
  () => [],
  () => new Array(300),
);

/** Objects and arrays whose properties may be getters, and may refer to the object itself. */
function objectOf(member: fc.Arbitrary<unknown>): fc.Arbitrary<object> {
  const property = fc.tuple(key, member, fc.constantFrom('plain', 'plain', 'plain', 'getter', 'cycle'));
  return fc.tuple(emptyObject, fc.array(property, { maxLength: 4 })).map(([create, properties]) => {
    const object = create();
    for (const [name, value, kind] of properties) {
      if (Array.isArray(object) && name === 'length') continue;
      const content =
        kind === 'getter' ? { get: () => value } : { value: kind === 'cycle' ? object : value, writable: true };
      Object.defineProperty(object, name, { ...content, enumerable: true, configurable: true });
    }
    return object;
  });
}

const few = { maxLength: 3 };

const { json, cloneable } = fc.letrec<{ json: unknown; cloneable: unknown }>((tie) => ({
  json: fc.oneof(
    { maxDepth: 4 },
    jsonPrimitive,
    fc.array(tie('json'), few),
    fc.array(fc.tuple(key, tie('json')), few).map(Object.fromEntries),
  ),
  cloneable: fc.oneof(
    { maxDepth: 3, depthSize: 'xlarge' },
    { arbitrary: primitive, weight: 4 },
    { arbitrary: objectOf(tie('cloneable')), weight: 4 },
    builtInObject,
    buffer,
    views,
    bulk,
    fc.array(tie('cloneable'), few),
    // Each member occurs twice, and must keep its identity.
    fc.array(tie('cloneable'), few).map((members) => [members, new Set(members)]),
    fc.array(fc.tuple(tie('cloneable'), tie('cloneable')), few).map((entries) => new Map(entries)),
    fc
      .tuple(
        fc.constantFrom(Error, TypeError, RangeError),
        shortText,
        fc.record({ cause: tie('cloneable') }, { requiredKeys: [] }),
      )
      // An empty message may arrive as the inherited one, which `partsOf` would report as a difference.
      .map(([Type, message, options]) => new Type(message || undefined, options)),
    fc
      .tuple(tie('cloneable'), fc.constantFrom(23, 25, 99, 101, 205), fc.array(wrap, { ...few, minLength: 1 }))
      .map(([core, depth, wraps]) => nest(core, depth, wraps)),
  ),
}));

/** Any value that `structuredClone` accepts. A quarter are plain JSON, which a journal stores in another way. */
export const untrustedValue: fc.Arbitrary<unknown> = fc.oneof(json, { arbitrary: cloneable, weight: 3 });
