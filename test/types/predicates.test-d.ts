import { createPool, solveWith } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { filter, type Observable, of } from 'rxjs';

// An inferred type predicate narrows the results. TypeScript infers predicates since version 5.5.
const finder = inlineWorker((text: string) => (text ? { text } : null));
const _present$: Observable<{ text: string }> = of('a').pipe(
  solveWith(createPool(finder)),
  filter((hit) => hit !== null),
);
