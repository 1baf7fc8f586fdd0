import { type DeadLetter, solveWith, type WorkerSource } from 'rearguard';
import { bufferCount, map, type Observable } from 'rxjs';

export interface Order {
  readonly id: number;
  readonly items: number;
}

/** Prices orders and emits the prices in pairs. Reports orders that still fail after one retry. */
export function pricedLots(
  orders$: Observable<Order>,
  report: (letter: DeadLetter<Order>) => void,
  worker: WorkerSource<Order, number>,
): Observable<string> {
  return orders$.pipe(
    solveWith(worker, {
      size: 1,
      timeout: 500,
      retry: { count: 1, delay: 1_000 },
      deadLetters: { next: report },
    }),
    bufferCount(2),
    map((lot) => lot.join(' + ')),
  );
}
