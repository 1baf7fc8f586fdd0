// RxJS pipelines around a pool, as a user of Rearguard and a user of piscina or tinypool would write them.
import { concatMap, from, mergeMap, Observable } from 'rxjs';

const lookUp = async (task) => task;
const save = async (result) => result;

/** Like `run$`, this cancels its task when it is unsubscribed from. */
const cancellableRun = (pool, task) =>
  new Observable((subscriber) => {
    const controller = new AbortController();
    let isSettled = false;
    const call = pool.run(task, { signal: controller.signal }).finally(() => {
      isSettled = true;
    });
    from(call).subscribe(subscriber);
    return () => isSettled || controller.abort();
  });

export const PIPELINES = {
  observable: {
    rearguard: (tasks, pool) => from(tasks).pipe(mergeMap((task) => pool.run$(task), 64)),
    peer: (tasks, pool) => from(tasks).pipe(mergeMap((task) => cancellableRun(pool, task), 64)),
  },
  mapAsync: {
    rearguard: (tasks, pool, { mapAsync, pullFrom, solveWith }) =>
      pullFrom(tasks).pipe(mapAsync(lookUp, { concurrency: 16 }), solveWith(pool), mapAsync(save)),
    peer: (tasks, pool) =>
      from(tasks).pipe(
        mergeMap(lookUp, 16),
        mergeMap((task) => pool.run(task), 64),
        concatMap(save),
      ),
  },
};
