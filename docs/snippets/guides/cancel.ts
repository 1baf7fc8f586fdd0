import { openPool } from 'rearguard';
import { firstValueFrom, take, toArray } from 'rxjs';

const worker = new URL('./loop.worker.js', import.meta.url);
const pool = openPool<typeof import('./loop.worker.js')>(worker, { size: 2 });

function* tasks() {
  for (;;) yield 'short' as const;
}

// Unsubscribing from a stream cancels its tasks. The workers stay.
const some = await firstValueFrom(pool.solve(tasks).pipe(take(3), toArray()));
console.log(`${some.length} results were enough`);

// A signal cancels one call.
const call = new AbortController();
const one = pool.run('cooperative', { signal: call.signal });
call.abort(new Error('the result is not needed'));
await one.catch((error) => console.log(`the first call was cancelled: ${error.message}`));

// terminate() cancels all tasks and stops all workers.
const last = pool.run('cooperative');
const gone = pool.terminate(new Error('the program ends'));
await last.catch((error) => console.log(`the second call was cancelled: ${error.message}`));
await gone;
