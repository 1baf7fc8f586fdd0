import { ChangeDetectionStrategy, Component } from '@angular/core';
import { takeUntilDestroyed } from '@angular/core/rxjs-interop';
import { solveWith, type WorkerOf } from 'rearguard';
import { Subject } from 'rxjs';

const worker: WorkerOf<typeof import('../list/primes.worker')> = () =>
  new Worker(new URL('../list/primes.worker', import.meta.url));

@Component({
  selector: 'app-root',
  changeDetection: ChangeDetectionStrategy.Eager,
  template: `
    <input #limit type="number" (change)="limits$.next(limit.valueAsNumber)" />
    <output>{{ counts.join(', ') }}</output>
  `,
})
export class PrimeCounts {
  protected readonly limits$ = new Subject<number>();
  protected readonly counts: number[] = [];

  constructor() {
    this.limits$
      .pipe(solveWith(worker, { ordered: true }), takeUntilDestroyed())
      .subscribe((count) => this.counts.push(count));
  }
}
