import { createPool, solveWith } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom, of } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { fixture } from '../../../support/pools.js';

describe('the environment of a worker', () => {
  it('takes options from a class or from defaults', async () => {
    class Options {
      processResult(n: number): number {
        return n * 10;
      }
    }
    const same = inlineWorker((n: number) => n);
    expect(await lastValueFrom(of(1).pipe(solveWith(same, new Options())))).toBe(10);
    const pool = createPool(
      fixture('environment/environment.worker.mjs'),
      Object.create({ size: 1, env: Object.create({ COLOUR: 'red' }) }),
    );
    expect(await pool.run(0)).toMatchObject({ colour: 'red' });
    await pool.close();
  });

  it.each([new Map([['KEY', 'secret']]), new URLSearchParams('KEY=secret'), Promise.resolve({})])(
    'rejects an env whose variables are not properties, without printing them (%#)',
    (env) => {
      const message = expect.stringMatching(/^env must be an object of strings .*: got an instance of \w+$/);
      expect(() => createPool(fixture('plain.worker.mjs'), { env: env as never })).toThrow(
        expect.objectContaining({ name: 'OptionError', option: 'env', given: undefined, message }),
      );
    },
  );
});
