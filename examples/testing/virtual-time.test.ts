import { solveWith } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { TestScheduler } from 'rxjs/testing';
import { expect, it } from 'vitest';

it('retries after an hour', () => {
  let attempts = 0;
  const worker = inlineWorker((letter: string) => {
    if (++attempts === 1) throw new Error('busy');
    return letter.toUpperCase();
  });
  const retry = { count: 1, delay: 3_600_000 };

  const testScheduler = new TestScheduler((actual, expected) => expect(actual).toEqual(expected));
  testScheduler.run(({ cold, expectObservable }) => {
    const results$ = cold('a|').pipe(solveWith(worker, { retry }));
    expectObservable(results$).toBe('60m (A|)');
  });
});
