import { Component, inject } from '@angular/core';
import { bootstrapApplication } from '@angular/platform-browser';
import { provideEffects } from '@ngrx/effects';
import { provideState, provideStore, Store } from '@ngrx/store';
import { countPrimes } from './primes.effects';
import { PrimesActions, primesFeature } from './primes.state';

@Component({
  selector: 'app-root',
  template: `
    <input #limit type="number" (input)="count(+limit.value)" />
    <output>{{ text() }}</output>
  `,
})
class App {
  private readonly store = inject(Store);
  protected readonly text = this.store.selectSignal(primesFeature.selectText);

  protected count(limit: number): void {
    this.store.dispatch(PrimesActions.requested({ limit }));
  }
}

bootstrapApplication(App, {
  providers: [provideStore(), provideState(primesFeature), provideEffects({ countPrimes })],
});
