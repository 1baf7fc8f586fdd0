import { join } from 'node:path';
import { Injectable, type OnApplicationShutdown } from '@nestjs/common';
import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import type { Observable } from 'rxjs';

// rspack.config.js emits this file beside main.js.
const worker: WorkerOf<typeof import('./primes.worker')> = join(__dirname, 'primes.worker.js');

@Injectable()
export class PrimePool implements OnApplicationShutdown {
  private readonly pool = createPool(worker, { maxQueue: 100 });

  countBelow(limit: number): Observable<number> {
    return this.pool.run$(limit);
  }

  countBelowEach(limits: Iterable<number>): Observable<number> {
    return pullFrom(limits).pipe(solveWith(this.pool, { ordered: true }));
  }

  // Nest calls this when every request has been answered.
  onApplicationShutdown(): Promise<void> {
    return this.pool.close();
  }
}
