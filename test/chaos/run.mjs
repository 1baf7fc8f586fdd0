import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createPool } from '../../dist/node/index.js';
import { KINDS } from './behaviours.mjs';
import { Ledger } from './ledger.mjs';
import { startStream } from './streams.mjs';

/** Enough for every task here, and small enough that `oom` runs out of memory quickly. */
const RESOURCE_LIMITS = { maxOldGenerationSizeMb: 32 };
const STALL_MS = 30_000;
const LOOK_MS = 250;

/**
 * The result of running a plan.
 *
 * @typedef {object} Report
 * @property {string[]} violations empty if everything went as planned
 * @property {object | undefined} stalled the state of the pool if there was no progress for `stallMs`
 * @property {{ done: number, failed: number, cancelled: number, unplanned: number }} tally
 * @property {Record<string, number>} begun attempts begun, by behaviour
 * @property {import('../../dist/node/index.js').PoolStatus} status the last one
 * @property {number} ms
 */

/**
 * Runs a plan on real threads and checks every outcome.
 *
 * @param {Awaited<ReturnType<typeof import('./plan.mjs').planOf>>} plan
 * @param {{ stallMs?: number, progress?: (status: object, recorded: number) => void }} [options]
 * @returns {Promise<Report>}
 */
export async function run(plan, { stallMs = STALL_MS, progress } = {}) {
  const startedAt = performance.now();
  const begun = new Int32Array(new SharedArrayBuffer(4 * KINDS.length));
  const folder = plan.pool.isolation === 'process' ? mkdtempSync(join(tmpdir(), 'chaos-')) : undefined;
  const begunFile = folder && join(folder, 'begun');
  const ledger = new Ledger(plan);
  const pool = createPool(new URL('./chaos.worker.mjs', import.meta.url), {
    ...plan.pool,
    stopTimeout: 2_000,
    resourceLimits: RESOURCE_LIMITS,
    workerData: { begun: begunFile ?? begun },
    execArgv: [],
  });
  let status;
  let quorum;
  const looks = [
    pool.status$.subscribe((latest) => (status = latest)),
    pool.quorum$.subscribe((latest) => (quorum = latest)),
  ];
  const streams = plan.streams.map((stream, at) => startStream(pool, stream, `${stream.kind} ${at}`, ledger));
  const ended = Promise.all(streams.map(({ ended }) => ended)).then(() => closed(pool, plan, ledger));

  const watch = watchdog(stallMs, () => {
    progress?.(status, ledger.recorded);
    const { done, failed, cancelled, retried, lostWorkers, phase } = status;
    return [ledger.recorded, done, failed, cancelled, retried, lostWorkers, phase].join(' ');
  });
  const hangs = await Promise.race([ended.then(() => false), watch.stalled.then(() => true)]);
  watch.stop();
  let stalled;
  let { violations } = ledger;
  if (hangs) {
    const open = ledger.open();
    stalled = {
      status,
      quorum,
      streams: streams.map(({ name, state }) => `${name}: ${state()}`),
      open: open.slice(0, 20),
    };
    ledger.violate(`no progress for ${stallMs} ms: ${open.length} tasks without an outcome`);
    // Copy the list: violations that terminating the pool causes do not count.
    violations = [...violations];
    await Promise.race([pool.terminate(), new Promise((resolve) => setTimeout(resolve, 5_000).unref())]);
  } else {
    ledger.close(status);
    if (!quorum.allStopped) ledger.violate(`some members have not stopped: ${JSON.stringify(quorum.members)}`);
  }
  for (const look of looks) look.unsubscribe();
  if (folder) {
    for (const kind of readFileSync(begunFile)) begun[kind]++;
    rmSync(folder, { recursive: true });
  }
  return {
    violations,
    stalled,
    tally: ledger.tally,
    begun: Object.fromEntries(KINDS.map((kind, at) => [kind, begun[at]])),
    status,
    ms: performance.now() - startedAt,
  };
}

async function closed(pool, plan, ledger) {
  try {
    await pool.close();
  } catch (error) {
    const behaviours = plan.streams.flatMap(({ tasks }) => tasks.flatMap((task) => task.behaviours));
    // A stray error can come after the result, when the worker is already tearing down.
    const isStray = error?.name === 'TeardownError' && (behaviours.includes('kill') || behaviours.includes('stray'));
    // The task of a rejection may have succeeded in its next attempt.
    const isRejection = error?.name === 'UnhandledRejectionError' && behaviours.includes('unhandled');
    if (!isStray && !isRejection) ledger.violate(`close() rejects: ${error}`);
  }
}

/** Resolves `stalled` when the value of `sign` has not changed for `stallMs`. */
function watchdog(stallMs, sign) {
  let last = '';
  let since = performance.now();
  let timer;
  const stalled = new Promise((resolve) => {
    timer = setInterval(() => {
      const now = sign();
      if (now !== last) {
        last = now;
        since = performance.now();
      } else if (performance.now() - since > stallMs) resolve();
    }, LOOK_MS);
  });
  return { stalled, stop: () => clearInterval(timer) };
}
