import { createPool } from 'rearguard';
import { describe, expect, it } from 'vitest';
import { fixture } from '../support/pools.js';

describe.each(['thread', 'process'] as const)('workerData in a %s', (isolation) => {
  it.each([
    ['plain data', { rows: new Map([[1n, [new Date(0), /a/, new ArrayBuffer(2)]]]) }, true],
    ['null', null, true],
    ['a typed array', { table: Float32Array.of(1, 2) }, isolation === 'thread'],
    ['a Buffer', new Map([['key', [Buffer.from('a')]]]), false],
    ['a Buffer in an error', new Error('failed', { cause: Buffer.from('a') }), false],
  ])('reaches setup intact, and is copied again only if Node would change it: %s', async (_, data, isOneCopy) => {
    const pool = createPool(fixture('pool/worker-data.worker.mjs'), { size: 1, isolation, workerData: data });
    expect(await pool.run(0).finally(() => pool.close())).toStrictEqual({ data, isOneCopy });
  });
});
