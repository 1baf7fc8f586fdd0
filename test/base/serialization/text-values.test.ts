// Values that structured clone refuses, but that have a text which can be sent in their place.
import { createPool } from 'rearguard';
import { describe, expect, it } from 'vitest';
import { typedFixture } from '../../support/pools.js';

const worker = typedFixture<unknown, unknown>('values/text-values.worker.mjs');

const refused = (path: string, what: string) => ({
  name: 'TaskError',
  cause: { name: 'DataCloneError', message: `${path} is ${what}, which cannot be cloned: send its text instead` },
});

describe.each(['thread', 'process'] as const)('with a worker %s', (isolation) => {
  it.each([
    ['rawJson', JSON.rawJSON('19.90'), 'a value of JSON.rawJSON'],
    ['date', Temporal.PlainDate.from('2027-01-08'), 'a PlainDate'],
    ['duration', Temporal.Duration.from({ hours: 2 }), 'a Duration'],
  ])('%s fails its task, with the remedy', async (kind, value, what) => {
    await using pool = createPool(worker, { size: 1, isolation });
    await expect(pool.run(kind)).rejects.toMatchObject(refused('result.value', what));
    await expect(pool.run(value)).rejects.toMatchObject(refused('task', what));
    await expect(pool.run([{ value }])).rejects.toMatchObject(refused('task[0].value', what));
  });

  it('a record whose field is called rawJSON is sent', async () => {
    await using pool = createPool(typedFixture('any.worker.mjs'), { size: 1, isolation });
    const value = Object.assign(Object.create(null), { rawJSON: '19.90' });
    expect(await pool.run({ do: 'echo', value })).toEqual({ rawJSON: '19.90' });
  });
});
