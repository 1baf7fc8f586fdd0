import { pullFrom, solveWith } from 'rearguard';
import { from } from 'rxjs';

// Unlike the array itself, this Observable cannot be paused.
const texts$ = from(Array(10_000).fill('two words'));

pullFrom(texts$, { overflow: { limit: 100 } })
  .pipe(solveWith(new URL('./words.worker.ts', import.meta.url), { size: 1 }))
  .subscribe({ error: (error) => console.log(error.name, error.limit) });
