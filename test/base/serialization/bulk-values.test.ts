import { deepStrictEqual } from 'node:assert';
import { createHash } from 'node:crypto';
import { serialize } from 'node:v8';
import * as fc from 'fast-check';
import { createPool, pullFrom, solveWith } from 'rearguard';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { toText } from '../../../src/addons/journal/storage/values.js';
import { serializedBytes } from '../../../src/base/protocol/binary-codec.js';
import { CloneWarning } from '../../../src/base/serialization/clone-checks.js';
import { pack, snapshot } from '../../../src/base/serialization/pack-values.js';
import { ValueReader } from '../../../src/base/serialization/value-reader.js';
import { advance } from '../../fixtures/values/reusing.mjs';
import { partsOf } from '../../support/parts-of.js';
import { all, fixture } from '../../support/pools.js';
import { runs } from '../../support/property-runs.js';
import { useBatchesOf } from '../../support/stream-tuning.js';
import { BULK_VALUES, bytes, dictionary, graphsWith, lines } from './bulk-values.js';

const mixed = (count: number, keys: number) => ({
  lines: lines(count, 20_000),
  date: new Date(1),
  digest: bytes(32),
  counts: dictionary(keys),
});

describe.each(['thread', 'process'] as const)('a worker %s', (isolation) => {
  const open = () => createPool(fixture('values/reusing.mjs'), { size: 1, isolation });
  let pool: ReturnType<typeof open>;
  beforeAll(() => {
    pool = open();
    // Decorated dates lose their properties.
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    return () => warn.mockRestore();
  });
  afterAll(() => pool.close());

  const solve = (name: string, tasks: unknown[]) => all(pullFrom(tasks).pipe(solveWith(pool.solver(name))));

  it.each(BULK_VALUES)('copies %s as structuredClone does', async (_, make) => {
    useBatchesOf(4);
    await fc.assert(
      fc.asyncProperty(graphsWith(make), async (graph) => {
        const tasks = [graph, graph[0], graph];
        deepStrictEqual(partsOf(await solve('echo', tasks)), partsOf(tasks.map((task) => structuredClone(task))));
      }),
      runs(60),
    );
  });

  it.each([
    [63, 1_020],
    [64, 1_021],
  ])('sends each state of a reused value with %i lines and %i keys', async (count, keys) => {
    useBatchesOf(4);
    const value = mixed(count, keys);
    const returned = await solve('reuse', [value, null, null]);
    const yielded = await solve('yieldThrice', [value]);
    const states = partsOf(Array.from({ length: 3 }, () => structuredClone(advance(value))));
    deepStrictEqual(partsOf(returned), states);
    deepStrictEqual(partsOf(yielded), states);
    expect(Object.getPrototypeOf((returned[0] as typeof value).counts)).toBe(Object.prototype);
  });

  it.each([0, 8])('keeps a view from byte %i on the same memory as a whole one', async (from) => {
    const whole = bytes(32);
    const views = [whole, Buffer.from(whole.buffer, from), bytes(32)];
    const [first, second] = (await pool.solver('echo').run(views)) as [Uint8Array, Buffer];
    first.fill(9);
    expect(second).toStrictEqual(Buffer.alloc(32 - from, 9));
  });
});

it('checks a decorated date for lost data, but not a bare one', () => {
  const warn = vi.fn();
  const rules = { cloneWarning: new CloneWarning(warn) };
  snapshot('task', [new Date(1)], rules);
  expect(warn).not.toHaveBeenCalled();
  snapshot('task', [Object.assign(new Date(1), { zone: 'UTC' })], rules);
  expect(warn).toHaveBeenCalledOnce();
});

// Other versions read these bytes, so a new digest needs a new version of the format.
describe('the stored format', () => {
  const shared = new SharedArrayBuffer(8);
  const value = [mixed(63, 1_020), mixed(64, 1_021), Buffer.alloc(4, 1), new DataView(bytes(32).buffer, 8, 8)];
  const digestOf = (data: string | Uint8Array) => createHash('sha256').update(data).digest('hex').slice(0, 16);

  it('stays the same in a journal', () => {
    expect(digestOf(toText([value, new Uint8Array(shared), new Int32Array(shared)]))).toMatchInlineSnapshot(
      `"f71715618bbcc96d"`,
    );
  });

  it('stays the same in a queue to another machine', () => {
    const packed = pack(value, { remote: 'another machine' });
    expect(packed).toBeInstanceOf(Uint8Array);
    expect(digestOf(packed as Uint8Array)).toMatchInlineSnapshot(`"1f1d8edde5fea624"`);
  });
});

it.each([100, 65_534])('%i lines count with all the memory that they may take', (length) => {
  const message = pack(Array.from({ length }, (_, at) => (at % 2 === 0 ? 'я'.repeat(400) : '')));
  const reader = new ValueReader(message);
  reader.read();
  expect(Math.min(serializedBytes(message), reader.bytesRead)).toBeGreaterThan(400 * length);
});

it.each([
  ['ASCII lines', lines(1_000, 200_000)],
  ['ASCII lines that were cut from other text', `—${lines(1_000, 200_000).join('\n')}`.split('\n')],
  [
    'lines among repeated labels',
    lines(1_000, 200_000).flatMap((line) => [line, ...Array(4).fill('a label of the line')]),
  ],
])('%s take and count about one byte for each character', (_, texts) => {
  const message = pack(texts);
  expect(serialize(message).length).toBeLessThan(220_000);
  expect(serializedBytes(message)).toBeLessThan(220_000);
});

it('leaves ASCII lines to structured clone', () => {
  expect(pack(lines(64, 16_384))).toContainEqual(lines(64, 16_384));
});

it('measures a malformed message whose array holds no lines', () => {
  expect(serializedBytes([bytes(1), [1, null]])).toBeLessThan(100);
});
