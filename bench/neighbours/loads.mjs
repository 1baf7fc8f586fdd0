import { OWN } from '../processes/contestants.mjs';
import { contestant } from '../speed/contestants/index.mjs';

const SIZE = 4;
const CALLERS = 32;
const LONG_MS = 500;
const QUICK_TASKS = 20_000;
const SLOW_MS = 50;
/** Enough for several turns of each worker. A pool that makes the call wait for all of them takes a second. */
const SLOW_TASKS = 20 * SIZE;

/** Makes instant calls from many callers, while one more caller makes long calls, one at a time. */
async function besideLongCalls(pool, { boxMs }) {
  const startedAt = performance.now();
  let isOver = false;
  let longestMs = 0;
  let calls = 0;
  const callInstant = async () => {
    while (!isOver) {
      const calledAt = performance.now();
      await pool.call({ ms: 0 });
      longestMs = Math.max(longestMs, performance.now() - calledAt);
      calls++;
    }
  };
  const callLong = async () => {
    while (performance.now() - startedAt < boxMs) await pool.call({ ms: LONG_MS });
    isOver = true;
  };
  await Promise.all([...Array.from({ length: CALLERS }, callInstant), callLong()]);
  return { longestMs, rate: (calls / (performance.now() - startedAt)) * 1000 };
}

/** Streams quick tasks and then slow ones. Once the first slow one is done, it makes one call with priority. */
async function behindSlowStream(pool) {
  function* tasks() {
    for (let at = 0; at < QUICK_TASKS + SLOW_TASKS; at++) yield { ms: at < QUICK_TASKS ? 0 : SLOW_MS };
  }
  const callUrgent = async () => {
    const calledAt = performance.now();
    await pool.callUrgent({ ms: 0 });
    return performance.now() - calledAt;
  };
  let waited;
  await pool.stream(tasks(), (ms) => {
    if (ms > 0) waited ??= callUrgent();
  });
  return { longestMs: await waited };
}

const sized = (...contestants) => contestants.map((each) => ({ ...each, size: SIZE }));

export const LOADS = [
  ['threads', contestant('rearguard')],
  ['processes', OWN],
]
  .flatMap(([kind, own]) => [
    {
      name: `instant-${kind}`,
      title: `${SIZE} ${kind}: ${CALLERS} callers of instant tasks, and one task of ${LONG_MS} ms at a time`,
      metrics: ['longestMs', 'rate'],
      minBoxMs: 3 * LONG_MS,
      limitMs: 100,
      // piscina has only threads.
      contestants: sized(own, { ...contestant('piscina'), label: 'piscina, threads' }),
      measure: besideLongCalls,
    },
    {
      name: `priority-${kind}`,
      title: `${SIZE} ${kind}: a call with priority, after a stream has turned from instant tasks to tasks of ${SLOW_MS} ms`,
      metrics: ['longestMs'],
      limitMs: SLOW_MS + 50,
      contestants: sized(own),
      measure: behindSlowStream,
    },
  ])
  .map((load) => ({ ...load, solver: 'block', from: import.meta.url }));
