import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { firstValueFrom, map, skip } from 'rxjs';
import { startClocks } from '../support/measurement.mjs';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc');

/** Returns a function that reads the CPU time of the main thread and of the process, in µs for each of `items`. */
function startClocksFor(items) {
  // All runs share a process, so one would otherwise pay for the garbage of another.
  collectGarbage();
  const readClocks = startClocks();
  return () => {
    const { mainMs, cpuMs } = readClocks();
    return { mainUs: (mainMs * 1000) / items, totalUs: (cpuMs * 1000) / items };
  };
}

/** Times `items` values of an endless pipeline. It starts `after` the values during which everything is opened. */
export function timeValues(values$, { after = 0, items }) {
  let readClocks;
  return firstValueFrom(
    values$.pipe(
      map((_, index) => {
        if (index === after) readClocks = startClocksFor(items);
      }),
      skip(after + items),
      map(() => readClocks()),
    ),
  );
}

/** Times at least `items` items, in whole jobs of `size` that run one after another. */
export async function timeJobs(job, { size, items }) {
  const jobs = Math.ceil(items / size);
  const readClocks = startClocksFor(jobs * size);
  for (let done = 0; done < jobs; done++) await job();
  return readClocks();
}
