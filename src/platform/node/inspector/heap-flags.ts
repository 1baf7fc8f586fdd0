import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/** V8 flags that override the `resourceLimits` of a worker. */
const FLAGS = /--max[-_](old[-_]space|heap)[-_]size[= ](\d+)/g;

/** Maximum size of the young generation, in MiB, which V8 adds to the limit. */
const MAX_YOUNG_MB = 512;

let lifts = 0;
let restore: (() => void) | undefined;

/**
 * Lifts `--max-old-space-size` and `--max-heap-size` while a worker starts, because V8 would prefer them to the limit of the worker. The main thread and workers that
 * already run keep their limits.
 *
 * @returns a function to call once the worker has started. It sets the flags again if no other worker is starting.
 */
export function liftHeapFlags(): () => void {
  if (lifts++ === 0) restore = liftAll();
  let isLifted = true;
  return () => {
    if (!isLifted) return;
    isLifted = false;
    if (--lifts === 0) restore?.();
  };
}

function liftAll(): () => void {
  const given = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ').matchAll(FLAGS);
  const sizes = new Map([...given].map(([, flag, size]) => [`--max-${flag?.replace('_', '-')}-size`, Number(size)]));
  // NODE_OPTIONS may have been changed for child processes, after this process has started.
  const limitMb = getHeapStatistics().heap_size_limit / 2 ** 20;
  const flags = [...sizes].filter(([, size]) => size <= limitMb && size >= limitMb - MAX_YOUNG_MB);
  for (const [flag] of flags) setFlagsFromString(`${flag}=0`);
  return () => {
    for (const [flag, size] of flags) setFlagsFromString(`${flag}=${size}`);
  };
}
