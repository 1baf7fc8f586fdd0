// The metrics that are read from the status of pools whenever a meter is collected.

import type { Attributes, Observable as Instrument, Meter } from '@opentelemetry/api';
import { sumOf } from '../../utils/arithmetic.js';
import type { MemberState, PoolStatus, SolverStatus } from '../pool-api.js';

type NamedPool = { readonly name: string; readonly pool: { readonly status: PoolStatus } };

export const SECOND_MS = 1000;
const STATES: readonly MemberState[] = ['starting', 'idle', 'busy', 'stopping', 'stopped', 'lost'];

export const attributesFor = (pool: string, solver?: string): Attributes => ({
  'rearguard.pool.name': pool,
  ...(solver && { 'rearguard.solver.name': solver }),
});

/** Only the callback of a meter holds its pools, so the no-op meter of an application without metrics retains none. */
const poolsByMeter = new WeakMap<Meter, WeakRef<Set<NamedPool>>>();

/** Includes a pool in the metrics of a meter, until the returned function is called. */
export function reportStatus(meter: Meter, pool: NamedPool): () => void {
  const pools = poolsByMeter.get(meter)?.deref() ?? observePools(meter);
  poolsByMeter.set(meter, new WeakRef(pools.add(pool)));
  return () => poolsByMeter.get(meter)?.deref()?.delete(pool);
}

/**
 * Creates the status metrics of a meter, and returns an empty set for the pools that they cover. At each collection,
 * one callback resets `series`, adds every pool to it, and reports the totals. A callback for each pool would not do,
 * because the SDK keeps only the last observation of a series.
 */
function observePools(meter: Meter): Set<NamedPool> {
  const counter = (name: string, unit: string, description: string) =>
    meter.createObservableUpDownCounter(name, { unit, description });
  const gauge = (name: string, unit: string, description: string) =>
    meter.createObservableGauge(name, { unit, description });
  const instruments = {
    queued: counter('rearguard.task.queued', '{task}', 'Tasks waiting for a worker.'),
    active: counter('rearguard.task.active', '{task}', 'Tasks dispatched to workers.'),
    workers: counter('rearguard.worker.count', '{worker}', 'Workers, by rearguard.worker.state.'),
    buffered: gauge('rearguard.result.buffered', '{result}', 'Results waiting for their consumer.'),
    age: gauge('rearguard.pool.oldest_task.age', 's', 'How long the oldest running task has been running.'),
  };
  const pools = new Set<NamedPool>();
  /** A _series_ is a metric with one set of attributes. Pools with the same name share their series. */
  const series = new Map<string, { instrument: Instrument; attributes: Attributes; value: number }>();

  /** Adds a pool's amount to a series. Ages do not add up, so the greatest is kept. */
  function include(metric: keyof typeof instruments, attributes: Attributes, amount: number): void {
    const key = JSON.stringify([metric, attributes]);
    const before = series.get(key)?.value ?? 0;
    const value = metric === 'age' ? Math.max(before, amount) : before + amount;
    series.set(key, { instrument: instruments[metric], attributes, value });
  }

  /** Adds a pool's task counts, worker counts, buffered results and oldest running task to `series`. */
  function includePool({ name, pool: { status } }: NamedPool): void {
    for (const metric of ['queued', 'active'] as const) {
      const count = (of: SolverStatus) => (metric === 'active' ? of.inFlight : of.queued + of.waitingRetry);
      const named = Object.entries(status.solvers ?? {});
      for (const [solver, share] of named) include(metric, attributesFor(name, solver), count(share));
      // The tasks that no named solver accounts for belong to the default solver. A pool with named solvers may have no
      // default one, so there the series begins only once it has tasks.
      const unnamed = count(status) - sumOf(named, ([, share]) => count(share));
      if (unnamed > 0 || !status.solvers) include(metric, attributesFor(name), unnamed);
    }
    for (const state of STATES) {
      const workers = status.workers.filter((worker) => worker.state === state);
      include('workers', { ...attributesFor(name), 'rearguard.worker.state': state }, workers.length);
    }
    include('buffered', attributesFor(name), status.buffered);
    const tasks = status.workers.flatMap(({ running }) => running ?? []);
    include('age', attributesFor(name), tasks.reduce((max, { runTime }) => Math.max(max, runTime), 0) / SECOND_MS);
  }

  meter.addBatchObservableCallback((result) => {
    // Old series are set to 0 instead of being deleted, because the SDK would keep repeating their last value.
    for (const each of series.values()) each.value = 0;
    pools.forEach(includePool);
    for (const { instrument, value, attributes } of series.values()) result.observe(instrument, value, attributes);
  }, Object.values(instruments));
  return pools;
}
