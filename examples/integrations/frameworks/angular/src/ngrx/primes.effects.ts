import { inject } from '@angular/core';
import { Actions, createEffect, ofType } from '@ngrx/effects';
import { catchError, from, map, of, switchMap } from 'rxjs';
import { PrimesActions } from './primes.state';

export const countPrimes = createEffect(
  (actions$ = inject(Actions)) =>
    actions$.pipe(
      ofType(PrimesActions.requested),
      switchMap(({ limit }) =>
        // The first request loads the pool. Later ones get the same module, and the same pool.
        from(import('./pool')).pipe(
          switchMap(({ pool }) => pool.run$(limit)),
          map((primes) => PrimesActions.counted({ primes })),
          // Caught here, an error ends only this request, and the effect keeps running.
          catchError(({ message }: Error) => of(PrimesActions.failed({ message }))),
        ),
      ),
    ),
  { functional: true },
);
