import { Injectable, type OnApplicationShutdown } from '@nestjs/common';
import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import type { Observable } from 'rxjs';

const worker: WorkerOf<typeof import('./primes.worker.js')> = new URL(
  './primes.worker.js',
  import.meta.url,
);

@Injectable()
export class PrimePool implements OnApplicationShutdown {
  private readonly pool = createPool(worker);

  countBelow(limit: number): Promise<number> {
    return this.pool.run(limit);
  }

  countBelowEach(limits: Iterable<number>): Observable<number> {
    return pullFrom(limits).pipe(solveWith(this.pool, { ordered: true }));
  }

  // Nest calls this when every request has been answered.
  onApplicationShutdown(): Promise<void> {
    return this.pool.close();
  }
}
