import { Component, inject, signal } from '@angular/core';
import { PrimeList } from './prime-list';
import { PrimePool } from './prime-pool';

@Component({
  selector: 'app-prime-page',
  imports: [PrimeList],
  template: `
    <button (click)="open.set(!open())">{{ open() ? 'Close' : 'Open' }} the list</button>
    <p>{{ pool.status().done }} tasks done, {{ pool.status().inFlight }} running</p>
    @if (open()) {
      <app-prime-list />
    }
  `,
})
export class PrimePage {
  protected readonly pool = inject(PrimePool);
  protected readonly open = signal(true);
}
