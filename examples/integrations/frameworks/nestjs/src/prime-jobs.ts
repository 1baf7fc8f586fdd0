import {
  Injectable,
  Logger,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
} from '@nestjs/common';
import { createPool, drainOnSignals, pullFrom, solveWith, type WorkerOf } from 'rearguard';

/** Simulates a queue of jobs that is never empty. */
async function* jobs() {
  for (let job = 1; ; job++) yield 100_000 + (job % 10);
}

const worker: WorkerOf<typeof import('./primes.worker.js')> = new URL(
  './primes.worker.js',
  import.meta.url,
);

@Injectable()
export class PrimeJobs implements OnApplicationBootstrap, OnApplicationShutdown {
  private readonly logger = new Logger(PrimeJobs.name);
  private readonly pool = createPool(worker, { size: 1, queueCapacity: 8 });
  private done = 0;
  private finished?: Promise<void>;

  onApplicationBootstrap() {
    // On SIGTERM: take no new jobs, and finish those already taken within 20 s.
    drainOnSignals(this.pool, { timeout: 20_000, waiting: 'finish' });

    this.finished = pullFrom(jobs())
      .pipe(
        solveWith(this.pool, {
          onInterrupted: ({ pulled }) => this.logger.log(`${pulled} jobs taken, ${this.done} done`),
        }),
      )
      .forEach(() => {
        this.done++;
      })
      .catch((error) => {
        this.logger.error(error);
        process.exitCode = 1;
      });
  }

  // Nest must wait here: it ends the process after this hook.
  async onApplicationShutdown(): Promise<void> {
    await this.pool.close();
    // A step after the pool, such as a save, may still be working on the last results.
    await this.finished;
  }
}
