import { createPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { map, switchMap, timer } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { expect, it } from 'vitest';

it('answers only the latest query', () => {
  const testScheduler = new TestScheduler((actual, expected) => expect(actual).toEqual(expected));
  testScheduler.run(({ cold, expectObservable }) => {
    const slow = inlineWorker((query: string) => timer(5).pipe(map(() => query.toUpperCase())));
    const pool = createPool(slow, { size: 1 });
    const results$ = cold('a-b|').pipe(switchMap((query) => pool.run$(query)));
    expectObservable(results$).toBe('7ms (B|)');
  });
});
