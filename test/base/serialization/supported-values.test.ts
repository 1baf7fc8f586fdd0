import { createPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { describe, expect, it } from 'vitest';
import { probeSupportedValues } from '../../../compat/browser/app/supported-values.js';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { open } from '../../support/pools.js';
import { supportedValuesColumn } from '../../support/supported-values-table.js';

expectNothingLeftBehind();

const WAYS = {
  threads: () => open({ size: 1 }),
  processes: () => open({ size: 1, isolation: 'process' }),
};

it.each(Object.entries(WAYS))('the table in the guide is accurate for %s', async (column, openWay) => {
  await using pool = await openWay();
  expect(await probeSupportedValues((value) => pool.run({ do: 'echo', value }))).toEqual(supportedValuesColumn(column));
});

it('inline workers receive the same values as threads', async () => {
  await using pool = createPool(inlineWorker(({ value }: { value: unknown }) => value));
  expect(await probeSupportedValues((value) => pool.run({ value }))).toEqual(supportedValuesColumn('threads'));
});

it('a result that a process cannot serialize fails its task once, with its path', async () => {
  await using pool = await WAYS.processes();
  await expect(pool.run({ do: 'blob' })).rejects.toMatchObject({
    attempts: 1,
    message: expect.stringContaining('result.content is a Blob, which cannot be sent to another process'),
  });
});

describe.each(['thread', 'process'] as const)('workerData of a %s', (isolation) => {
  it('is serialized like a task, at the time the pool is created', async () => {
    const workerData = { bytes: Buffer.from('hi') };
    await using pool = open({ size: 1, isolation, workerData });
    workerData.bytes.fill(0);
    expect(await pool.run({ do: 'data' })).toStrictEqual({ bytes: Buffer.from('hi') });
  });
});

it('workerData and messages that cannot reach a process are rejected at the call', async () => {
  const value = { content: new Blob(['a']) };
  const why = 'content is a Blob, which cannot be sent to another process';
  expect(() => open({ isolation: 'process', workerData: value })).toThrow(`workerData.${why}`);
  await using pool = open({ size: 1, isolation: 'process' });
  expect(() => pool.broadcast(value)).toThrow(`message.${why}`);
});
