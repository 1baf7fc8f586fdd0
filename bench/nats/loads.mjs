// The loads of the bench. They are the same for every engine.
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { median } from '../support/statistics.mjs';
import { begun, now } from './ledger.mjs';

const HOSTS = 2;
const DEFAULTS = { hosts: HOSTS, slots: 1, ackWaitMs: 30_000 };
const WARM_UP_BYTES = 64_000;
const WAITING_SLOTS = 8;
const DYING_SLOTS = 4;

function* tasks(count, ms) {
  for (let n = 0; n < count; n++) yield { n, ms };
}

async function session(engine, settings, use) {
  const open = await engine.open({ ...DEFAULTS, ...settings });
  try {
    return await use(open);
  } finally {
    await open.close();
  }
}

async function withLedger(engine, settings, use) {
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-bench-'));
  const ledger = join(folder, 'ledger');
  writeFileSync(ledger, '');
  try {
    return await session(engine, { ...settings, ledger }, (open) => use(open, ledger));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Makes tasks for the time of the warm-up and `forMs` more, and throws if a result is missing. The clock runs from the
 * end of the warm-up, or else from the first task, to the last result.
 *
 * @param weigh - what a result counts for
 * @returns {Promise<number>} the weight of the results per second
 */
async function rate(open, { warmUpMs, forMs }, taskAt, weigh = () => 1) {
  let [made, taken, weight, isOver] = [0, 0, 0, false];
  let startedAt;
  let endedAt;
  const start = () => {
    [startedAt, weight] = [now(), 0];
    setTimeout(() => {
      isOver = true;
    }, forMs);
  };
  function* scheduler() {
    if (warmUpMs === 0) start();
    while (!isOver) yield taskAt(made++);
  }
  await open.solve(scheduler, (result) => {
    if (++taken === 1 && warmUpMs > 0) setTimeout(start, warmUpMs);
    weight += weigh(result);
    if (taken === made) endedAt = now();
  });
  if (taken !== made) throw new Error(`${taken} of ${made} results`);
  return (weight / (endedAt - startedAt)) * 1_000;
}

/** Measures the tasks per second, end to end, with tasks that do nothing. */
export const tiny = (engine, { forMs }) =>
  session(engine, { slots: engine.tinySlots }, (open) =>
    rate(open, { warmUpMs: 2 * forMs, forMs }, (n) => ({ n, ms: 0 })),
  );

/** Measures the empty calls per second under shared limits: three controllers, with eight callers each. */
export const limited = (engine, { forMs }, shared, keys) =>
  session(engine, { slots: DYING_SLOTS }, async (open) => {
    const pools = open.controllers(3, shared);
    const callFor = async (ms) => {
      const startedAt = now();
      let calls = 0;
      const caller = async (pool) => {
        while (now() - startedAt < ms) {
          const n = calls++;
          await pool.run({ n, ms: 0 }, { key: keys && n % keys });
        }
      };
      await Promise.all(pools.flatMap((pool) => Array.from({ length: 8 }, () => caller(pool))));
      return (calls / (now() - startedAt)) * 1_000;
    };
    await callFor(2 * forMs);
    return callFor(2 * forMs);
  });

/** Measures the share of time in which the slots had a task, with tasks that wait 20 ms. */
export const twentyMs = (engine) =>
  session(engine, { slots: WAITING_SLOTS }, async (open) => {
    const [warmUp, count] = [200, 2_000];
    let [taken, ranMs, startedAt, endedAt] = [0, 0, 0, 0];
    await open.solve(
      () => tasks(warmUp + count, 20),
      (result) => {
        endedAt = now();
        if (++taken > warmUp) ranMs += result.ranMs;
        else startedAt = endedAt;
      },
    );
    if (taken !== warmUp + count) throw new Error(`${taken} of ${warmUp + count} results`);
    return ranMs / (HOSTS * WAITING_SLOTS * (endedAt - startedAt));
  });

/** Measures the megabytes per second of tasks that come back as their own results. */
export const payload = (engine, { forMs }, bytes) =>
  session(engine, { bytes }, async (open) => {
    if (bytes <= WARM_UP_BYTES) return echo(open, { warmUpMs: forMs, forMs }, bytes);
    // Large tasks warm up in a run of their own. Otherwise much of the work that counts would be done before the clock starts.
    await echo(open, { warmUpMs: 0, forMs }, WARM_UP_BYTES);
    return echo(open, { warmUpMs: 0, forMs }, bytes);
  });

function echo(open, time, bytes) {
  const content = randomBytes(bytes);
  const weigh = (result) => {
    if (result.length !== bytes || result.at(-1) !== content.at(-1)) throw new Error('a result differs from its task');
    return bytes / 1e6;
  };
  return rate(open, time, () => new Uint8Array(content), weigh);
}

/** Makes calls one at a time for `ms`, and returns the time of each. */
async function timeCalls(call, ms) {
  const times = [];
  for (let at = now(), end = at + ms; at < end; at = now()) {
    await call({ n: times.length, ms: 0 });
    times.push(now() - at);
  }
  return times;
}

const TURNS = 50;

/**
 * Measures the median time of a call on one host, for each pair of an engine and its method that makes the call.
 * They take short turns: from one second to the next, a virtual machine varies more than they differ.
 */
export async function latencies(ways, { forMs }) {
  const opened = [];
  try {
    const calls = [];
    for (const [engine, way] of ways) {
      opened.push(await engine.open({ ...DEFAULTS, hosts: 1 }));
      calls.push(await opened.at(-1)[way]());
      // V8 needs thousands of calls to compile their path.
      await timeCalls(calls.at(-1), 3 * forMs);
    }
    const times = calls.map(() => []);
    for (let turn = 0; turn < TURNS; turn++)
      for (const [at, call] of calls.entries()) times[at].push(await timeCalls(call, forMs / 10));
    return times.map((turns) => median(turns.flat()));
  } finally {
    for (const open of opened) await open.close();
  }
}

/** Gives one host run after run. Measures medians in ms: `first` from the start to the result, `free` from there until the run is over and the host waits. */
export const turnaround = (engine) =>
  session(engine, { hosts: 1 }, async (open) => {
    const times = { first: [], free: [] };
    for (let run = 0; run < 5; run++) {
      const free = open.hostFreed();
      const startedAt = now();
      let resultAt;
      await open.solve(
        () => tasks(1, 0),
        () => {
          resultAt = now();
        },
      );
      await free;
      times.first.push(resultAt - startedAt);
      times.free.push(now() - resultAt);
    }
    return { first: median(times.first), free: median(times.free) };
  });

/** Kills a host that has tasks and measures the time until the last of them has begun on the other host, which has nothing else to do. */
export const redelivery = (engine, { ackWaitMs }) =>
  withLedger(engine, { slots: DYING_SLOTS, ackWaitMs }, async (open, ledger) => {
    const count = HOSTS * DYING_SLOTS;
    const done = open.solve(
      () => tasks(count, ackWaitMs / 4),
      () => undefined,
    );
    while (begun(ledger).length < count) await pause(5);
    const killedAt = now();
    await open.killHost(0);
    await done;
    const lines = begun(ledger);
    const after = lines.filter(({ host, at }) => host !== '0' && at > killedAt);
    const held = new Set(lines.filter(({ host }) => host === '0').map(({ n }) => n));
    const moved = after.filter(({ n }) => held.has(n)).map(({ at }) => at - killedAt);
    if (moved.length === 0) throw new Error('the host that was killed had no task');
    return Math.max(...moved);
  });

/** Kills the controller halfway through a run and starts the next one at once. Throws if a result is lost. */
export const takeover = (engine) =>
  withLedger(engine, { slots: DYING_SLOTS }, async (open, ledger) => {
    const run = { count: 600, ms: 20, leaseTimeout: 1_000 };
    const results = [];
    const first = await open.startController(run, (n) => results.push(n));
    while (results.length < run.count / 2) await pause(5);
    const killedAt = now();
    await first.kill();
    let resumedAt;
    const second = await open.startController(run, (n) => {
      resumedAt ??= now();
      results.push(n);
    });
    await second.completed;
    if (new Set(results).size !== run.count) throw new Error(`${new Set(results).size} of ${run.count} results`);
    return {
      resumed: resumedAt - killedAt,
      ended: now() - killedAt,
      ranAgain: begun(ledger).length - run.count,
      cameAgain: results.length - run.count,
    };
  });
