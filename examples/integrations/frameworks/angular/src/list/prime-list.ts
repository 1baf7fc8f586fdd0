import { Component, inject, signal } from '@angular/core';
import { takeUntilDestroyed } from '@angular/core/rxjs-interop';
import { PrimePool } from './prime-pool';

function* limits() {
  for (let limit = 100_000; ; limit += 100_000) yield limit;
}

@Component({
  selector: 'app-prime-list',
  template: `
    <ul>
      @for (count of counts(); track count.limit) {
        <li>{{ count.primes }} primes below {{ count.limit }}</li>
      }
    </ul>
  `,
})
export class PrimeList {
  protected readonly counts = signal<{ limit: number; primes: number }[]>([]);

  constructor() {
    inject(PrimePool)
      .countBelow(limits())
      .pipe(takeUntilDestroyed())
      .subscribe((count) => this.counts.update((counts) => [...counts, count]));
  }
}
