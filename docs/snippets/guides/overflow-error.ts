import { solveWith } from 'rearguard';
import { from } from 'rxjs';

// With pullFrom in place of from, the source would be paused.
from(Array(10_000).fill('two words'))
  .pipe(solveWith(new URL('./words.worker.js', import.meta.url), { size: 1, overflow: { limit: 100 } }))
  .subscribe({ error: (error) => console.log(error.name, error.limit) });
