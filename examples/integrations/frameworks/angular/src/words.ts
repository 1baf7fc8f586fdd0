import { DestroyRef, InjectionToken, inject, Service } from '@angular/core';
import { createPool, type WorkerOf } from 'rearguard';
import type solver from './words.worker';

export const WORKER = new InjectionToken<WorkerOf<typeof solver>>('worker', {
  factory: () => () => new Worker(new URL('./words.worker', import.meta.url), { type: 'module' }),
});

@Service()
export class Words {
  readonly pool = createPool(inject(WORKER), { size: { min: 0, max: 2 } });

  constructor() {
    inject(DestroyRef).onDestroy(() => this.pool.close());
  }
}
