import { setTimeout as wait } from 'node:timers/promises';
import { OWN } from '../processes/contestants.mjs';
import { contestant } from '../speed/contestants/index.mjs';

const SIZE = 4;
const CALLERS = 32;
const LONG_MS = 500;
const QUICK_TASKS = 20_000;
const SLOW_MS = 50;
const URGENT_CALLS = 10;
const GIVE_UP_MS = 2_000;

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

/** Streams instant tasks and then slow ones without end. Once the first of these is done, it makes calls with priority, one at a time. */
async function behindSlowStream({ contestant: { open }, crew }) {
  function* tasks() {
    for (let at = 0; ; at++) yield { ms: at < QUICK_TASKS ? 0 : SLOW_MS };
  }
  const pool = await open(crew);
  await new Promise((isSlow, reject) => pool.stream(tasks(), (ms) => ms > 0 && isSlow()).catch(reject));
  let longestMs = 0;
  for (let call = 0; call < URGENT_CALLS && longestMs < GIVE_UP_MS / 2; call++) {
    // Not a multiple of a slow task, so that the calls meet the running tasks at different points.
    await wait(1.3 * SLOW_MS);
    const calledAt = performance.now();
    await Promise.race([pool.callUrgent({ ms: 0 }), wait(GIVE_UP_MS)]);
    longestMs = Math.max(longestMs, performance.now() - calledAt);
  }
  await pool.terminate();
  return { longestMs };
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
      isMission: true,
      limitMs: SLOW_MS + 50,
      contestants: sized(own),
      measure: behindSlowStream,
    },
  ])
  .map((load) => ({ ...load, solver: 'block', from: import.meta.url }));
