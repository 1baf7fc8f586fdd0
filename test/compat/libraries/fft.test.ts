import { createPool, pullFrom, solveWith } from 'rearguard';
import { describe, expect, it } from 'vitest';
import { all } from '../../support/pools.js';

describe.each(['thread', 'process'] as const)('in a %s, each task gets its own result', (isolation) => {
  it.each([
    ['KISS FFT in WebAssembly', 'webAssembly'],
    ['kissfft-js', 'asmJs'],
  ])('from the memory of %s', async (_, solver) => {
    await using pool = createPool(new URL('./fft.worker.mjs', import.meta.url), { size: 1, isolation });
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
