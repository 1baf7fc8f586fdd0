import { DestroyRef, Injectable, inject } from '@angular/core';
import { toSignal } from '@angular/core/rxjs-interop';
import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import type { Observable } from 'rxjs';

const worker: WorkerOf<typeof import('./primes.worker')> = () =>
  new Worker(new URL('./primes.worker', import.meta.url));

@Injectable({ providedIn: 'root' })
export class PrimePool {
  private readonly pool = createPool(worker);

  readonly status = toSignal(this.pool.status$, { requireSync: true });

  constructor() {
    inject(DestroyRef).onDestroy(() => this.pool.close());
  }

  countBelow(limits: Iterable<number>): Observable<{ limit: number; primes: number }> {
    return pullFrom(limits).pipe(
      solveWith(this.pool, { processResult: (primes, limit) => ({ limit, primes }) }),
    );
  }
}
