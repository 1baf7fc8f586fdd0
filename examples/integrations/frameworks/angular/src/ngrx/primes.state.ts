import { createActionGroup, createFeature, createReducer, on, props } from '@ngrx/store';

export const PrimesActions = createActionGroup({
  source: 'Primes',
  events: {
    requested: props<{ limit: number }>(),
    counted: props<{ primes: number }>(),
    failed: props<{ message: string }>(),
  },
});

export const primesFeature = createFeature({
  name: 'primes',
  reducer: createReducer(
    { text: 'Enter a limit' },
    on(PrimesActions.requested, () => ({ text: 'Counting' })),
    on(PrimesActions.counted, (_, { primes }) => ({ text: `${primes} primes` })),
    on(PrimesActions.failed, (_, { message }) => ({ text: `Failed: ${message}` })),
  ),
});
