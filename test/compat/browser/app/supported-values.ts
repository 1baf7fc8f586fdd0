/** Sends a value to a worker and back. */
export type Echo = (value: unknown) => Promise<unknown>;

/**
 * Creates a value and a function that describes the received copy. Throws if this platform does not support the value.
 */
type Probe = () => Promise<[sent: unknown, describe: (arrived: never) => string | false]>;

const IS_PAGE = 'document' in globalThis;
/** WebKit does not clone the cause of an error. */
const CAUSE = IS_PAGE ? structuredClone(new Error('', { cause: 1 })).cause : 1;

const classOf = (value: unknown): string => Object.getPrototypeOf(value).constructor.name;
const keepsClass = async (sent: unknown): ReturnType<Probe> => [
  sent,
  (arrived) => classOf(arrived) === classOf(sent) && 'yes',
];
const globalOf = (name: string) => Reflect.get(globalThis, name);

/** The rows of the first table in docs/guides/values.md. */
const PROBES: Record<string, Probe> = {
  async 'primitives, arrays, plain objects, `Map`, `Set`, `Date`, `RegExp`, cycles'() {
    const list: unknown[] = [2n ** 70n, 'ü€\ud800'.repeat(20), new Map([[1, new Set([new Date(5)])]]), /a/g];
    list.push(list);
    const show = ([big, text, map, pattern]: unknown[]) =>
      `${[big, text, ...((map as Map<1, Set<1>>).get(1) ?? []), pattern]}`;
    return [list, (arrived: unknown[]) => arrived[4] === arrived && show(arrived) === show(list) && 'yes'];
  },
  async 'nesting of any depth'() {
    const length = IS_PAGE ? 500 : 20_000;
    const chain = Array.from({ length }).reduce((next) => ({ next }), null);
    const depthOf = (first: { next: never } | null) => {
      let depth = 0;
      for (let link = first; link; link = link.next) depth++;
      return depth;
    };
    return [chain, (arrived) => depthOf(arrived) === length && (IS_PAGE ? 'at least 500 levels' : 'yes')];
  },
  '`ArrayBuffer`, typed arrays, `DataView`': () => keepsClass(new Float32Array(9_000)),
  '`Buffer`': () => keepsClass(globalOf('Buffer').from([1])),
  'a view of a part of a buffer': async () => [
    new Uint8Array(new ArrayBuffer(2 ** 20), 8, 3).fill(7),
    ({ buffer }: Uint8Array) => `${new Uint8Array(buffer)}` === '7,7,7' && 'only its bytes',
  ],
  async '`SharedArrayBuffer` and its views'() {
    const cells = new Int32Array(new SharedArrayBuffer(4));
    return [cells, (arrived: Int32Array) => Atomics.add(arrived, 0, 1) === 0 && cells[0] === 1 && 'shared'];
  },
  '`Blob`': () => keepsClass(new Blob(['a'])),
  '`CryptoKey`': async () =>
    keepsClass(await crypto.subtle.generateKey({ name: 'AES-GCM', length: 128 }, true, ['encrypt'])),
  '`WebAssembly.Module`': () =>
    keepsClass(new (globalOf('WebAssembly').Module)(Uint8Array.of(0, 97, 115, 109, 1, 0, 0, 0))),
  'an error of a built-in class, inside a value': async () => [
    new RangeError('outer', { cause: 1 }),
    (arrived: Error) =>
      arrived instanceof RangeError && arrived.message === 'outer' && arrived.cause === CAUSE && 'yes',
  ],
  'an instance of your class, with public fields': async () => [
    new (class Point {
      x = 1;
    })(),
    (arrived: { x: number }) => classOf(arrived) === 'Object' && arrived.x === 1 && 'a plain object',
  ],
  'a proxy': async () => [new Proxy({ x: 1 }, {}), ({ x }: { x: number }) => x === 1 && 'a copy'],
  'functions, symbols, promises, `WeakMap`': () => keepsClass(() => 1),
};

/** In a page, the error is the browser's own, and has no path. */
const CLONE_ERROR = IS_PAGE ? /DataCloneError/ : /DataCloneError: task\.value is /;

/** Returns the cell of each row whose value this platform has. */
export async function probeSupportedValues(echo: Echo): Promise<Record<string, string>> {
  const cells: Record<string, string> = {};
  for (const [row, make] of Object.entries(PROBES)) {
    const [sent, describe] = await (async () => make())().catch(() => []);
    if (!describe) continue;
    cells[row] = await echo(sent).then(
      (arrived) => describe(arrived as never) || 'changed',
      ({ message }: Error) => (CLONE_ERROR.test(message) ? 'rejected' : message),
    );
  }
  return cells;
}
