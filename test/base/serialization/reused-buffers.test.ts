import { ByteBuffer } from 'flatbuffers';
import { createPool, type Pool, pullFrom, solveWith } from 'rearguard';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { all, fixture } from '../../support/pools.js';

/** Reads the first field of the root table, as the code that `flatc` generates does. */
function nameIn(bytes: Uint8Array): unknown {
  const buffer = new ByteBuffer(bytes);
  const table = buffer.readInt32(0);
  return buffer.__string(table + buffer.__offset(table, 4));
}

describe.each(['thread', 'process'] as const)('in a %s, each task gets its own result', (isolation) => {
  let pool: Pool<unknown, unknown>;
  beforeAll(() => {
    pool = createPool(fixture('libraries.worker.mjs'), { size: 1, isolation });
  });
  afterAll(() => pool.close());

  it('from a builder of flatbuffers that is cleared and reused', async () => {
    const names = Array.from({ length: 1_000 }, (_, at) => `monster ${at}`);
    const results = await all(pullFrom(names).pipe(solveWith(pool.solver('flatbuffers'), { ordered: true })));
    expect((results as Uint8Array[]).map(nameIn)).toEqual(names);
  });

  it.each([
    ['KISS FFT in WebAssembly', 'webAssembly'],
    ['kissfft-js', 'asmJs'],
  ])('from the memory of %s', async (_, solver) => {
    const levels = [...Array(100).keys()];
    const signals = levels.map((level) => new Float32Array(16).fill(level));
    const spectra = (await all(
      pullFrom(signals).pipe(solveWith(pool.solver(solver), { ordered: true })),
    )) as Float32Array[];
    // The first number of a spectrum is the sum of the samples.
    expect(spectra.map((spectrum) => spectrum[0])).toEqual(levels.map((level) => 16 * level));
    // The result must not include the module's entire 16 MB of memory.
    expect(new Set(spectra.map(({ buffer }) => buffer.byteLength))).toEqual(new Set([18 * 4]));
  });
});
