import { createPool, pullFrom, solveWith } from '../../dist/node/index.js';
import { callsOn, rollCall } from '../support/roll-call.mjs';
import { RESOURCE_LIMITS, WORKERS } from './limits.mjs';

const TIMEOUT_MS = 200;

/** The latencies to measure, with their upper limits. */
export const LATENCIES = [
  { fault: 'exit', what: 'process.exit → lost', targetMs: 100 },
  { fault: 'uncaught', what: 'uncaught error → lost', targetMs: 100 },
  { fault: 'oom', what: 'last allocation → lost', targetMs: 100 },
  {
    fault: 'promise',
    what: `timeout of ${TIMEOUT_MS} ms, never-resolving promise → outcome`,
    targetMs: 50,
    timeout: TIMEOUT_MS,
  },
  { fault: 'loop', what: `timeout of ${TIMEOUT_MS} ms, endless loop → outcome`, targetMs: 50, timeout: TIMEOUT_MS },
];

const nowMs = () => Number(process.hrtime.bigint()) / 1e6;

/**
 * Measures the milliseconds from the time that the worker recorded to the outcome of its task. For a lost worker it also measures the time to the state `lost` on `quorum$`.
 *
 * @param {(typeof LATENCIES)[number]} which
 * @param {number} runs
 */
export async function latency({ fault, what, targetMs, timeout }, runs) {
  const pool = createPool(new URL('./latency.worker.mjs', import.meta.url), {
    size: WORKERS,
    gracePeriod: 50,
    resourceLimits: RESOURCE_LIMITS,
  });
  const outcome = [];
  const lost = [];
  for (let run = 0; run < runs; run++) {
    await allIdle(pool);
    const at = new BigInt64Array(new SharedArrayBuffer(8));
    let lostAt;
    const lostBefore = lostIds(await first(pool.quorum$));
    const roll = pool.quorum$.subscribe((quorum) => {
      if (lostIds(quorum).some((id) => !lostBefore.includes(id))) lostAt ??= nowMs();
    });
    const endedAt = await new Promise((resolve, reject) => {
      const onOutcome = ({ status }) =>
        status === 'failed' ? resolve(nowMs()) : reject(new Error(`${fault}: ${status}`));
      pullFrom([{ fault, at }])
        .pipe(solveWith(pool, { maxCrashes: 1, timeout, onOutcome }))
        .subscribe({ error: reject });
    });
    roll.unsubscribe();
    const since = Number(Atomics.load(at, 0)) / 1e6 + (timeout ?? 0);
    outcome.push(endedAt - since);
    if (timeout === undefined && lostAt !== undefined) lost.push(lostAt - since);
  }
  await allIdle(pool);
  await rollCall(WORKERS, callsOn(pool));
  await pool.close();
  return { fault, what, targetMs, runs, outcome: spread(outcome), lost: lost.length > 0 ? spread(lost) : undefined };
}

const lostIds = (quorum) => quorum.members.filter(({ state }) => state === 'lost').map(({ id }) => id);

function first(values$) {
  return new Promise((resolve) => {
    let subscription;
    let found = false;
    subscription = values$.subscribe((value) => {
      if (found) return;
      found = true;
      resolve(value);
      queueMicrotask(() => subscription.unsubscribe());
    });
  });
}

/** Resolves when all workers are idle. A worker that is still starting would distort the measurement. */
function allIdle(pool) {
  return new Promise((resolve) => {
    const roll = pool.quorum$.subscribe(({ members }) => {
      const workers = members.filter(({ kind }) => kind === 'worker');
      if (workers.filter(({ state }) => state === 'idle').length < WORKERS) return;
      resolve();
      queueMicrotask(() => roll.unsubscribe());
    });
  });
}

function spread(values) {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  const median = sorted.length % 2 === 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
  return { median, min: sorted[0], max: sorted.at(-1), values };
}
