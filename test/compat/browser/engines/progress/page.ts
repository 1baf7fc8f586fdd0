import { createPool, type TaskEvent } from 'rearguard';
import { lastValueFrom, toArray } from 'rxjs';

export async function eventsOf(count: number): Promise<TaskEvent<string, number>[]> {
  const pool = createPool<number, string>(() => new Worker('/steps.worker.js', { type: 'module' }), { size: 1 });
  return lastValueFrom(pool.runWithProgress$<number>(count).pipe(toArray())).finally(() => pool.close());
}
