import type { DeadLetter } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { TestScheduler } from 'rxjs/testing';
import { expect, it } from 'vitest';
import { type Order, pricedLots } from './prices.ts';

const orders = { a: { id: 1, items: 3 }, b: { id: 2, items: 5 }, c: { id: 3, items: 0 } };
const failOnDeadLetter = (letter: DeadLetter<Order>): never => expect.unreachable(letter.error.message);

it('emits the prices in groups of two, and the rest at the end', () => {
  new TestScheduler((actual, expected) => expect(actual).toEqual(expected)).run(({ cold, expectObservable }) => {
    const orders$ = cold('-a-b-a|', orders);
    const lots = '        ---x--(y|)';
    const worker = inlineWorker(({ items }: Order) => items * 10);
    const lots$ = pricedLots(orders$, failOnDeadLetter, worker);
    expectObservable(lots$).toBe(lots, { x: '30 + 50', y: '30' });
  });
});

it('retries once after a second, then reports the order without a price', () => {
  const letters: DeadLetter<Order>[] = [];
  const worker = inlineWorker(({ items }: Order) => {
    if (items === 0) throw new RangeError('nothing was ordered');
    return items * 10;
  });
  new TestScheduler((actual, expected) => expect(actual).toEqual(expected)).run(({ cold, expectObservable }) => {
    const lots$ = pricedLots(cold('(abc|)', orders), (letter) => letters.push(letter), worker);
    expectObservable(lots$).toBe('x 999ms |', { x: '30 + 50' });
  });
  expect(letters.map(({ task, attempts }) => [task.id, attempts])).toEqual([[3, 2]]);
});
