import type { Meter, ObservableResult } from '@opentelemetry/api';
import type { Observer } from '../../../base/types/pool-observer.js';
import type { PoolStatus, SolverStatus } from '../../../base/types/pool-status.js';
import type { StreamId, Task } from '../../../base/types/task.js';

const SECOND_MS = 1000;

/** Returns an observer that records counts and durations of a pool. `stop` removes its callbacks from the meter. */
export function meters(meter: Meter, pool: string, status: () => PoolStatus): { observer: Observer; stop(): void } {
  const attributes = { 'rearguard.pool.name': pool };
  const withSolver = (name: string | undefined) =>
    name ? { ...attributes, 'rearguard.solver.name': name } : attributes;
  const outcomes = meter.createCounter('rearguard.task.outcomes', {
    unit: '{task}',
    description: 'Settled tasks, by rearguard.outcome: done, failed, cancelled.',
  });
  const retries = meter.createCounter('rearguard.task.retries', {
    unit: '{attempt}',
    description: 'Failed attempts that are retried.',
  });
  const losses = meter.createCounter('rearguard.worker.losses', {
    unit: '{worker}',
    description: 'Workers that exited unexpectedly or were forcibly terminated.',
  });
  const runDurations = meter.createHistogram('rearguard.task.duration', {
    unit: 's',
    description: 'Run time of attempts, measured in the worker and averaged over each batch.',
  });
  const queueDurations = meter.createHistogram('rearguard.task.queue.duration', {
    unit: 's',
    description: 'How long tasks waited until they were handed to a worker.',
  });
  const gauges = [
    ['rearguard.task.queued', '{task}', 'Tasks waiting for a worker.', (s: SolverStatus) => s.queued + s.waitingRetry],
    ['rearguard.task.active', '{task}', 'Tasks dispatched to workers.', (s: SolverStatus) => s.inFlight],
  ] as const;
  const callbacks = gauges.map(([name, unit, description, read]) => {
    const gauge = meter.createObservableUpDownCounter(name, { unit, description });
    const callback = (result: ObservableResult): void => {
      const now = status();
      if (!now.solvers) return result.observe(read(now), attributes);
      for (const [solver, share] of Object.entries(now.solvers)) result.observe(read(share), withSolver(solver));
    };
    gauge.addCallback(callback);
    return () => gauge.removeCallback(callback);
  });
  const workers = meter.createObservableUpDownCounter('rearguard.worker.count', {
    unit: '{worker}',
    description: 'Workers, by rearguard.worker.state.',
  });
  const reportWorkers = (result: ObservableResult): void => {
    const states = status().workers.map(({ state }) => state);
    for (const state of new Set(states)) {
      result.observe(states.filter((each) => each === state).length, {
        ...attributes,
        'rearguard.worker.state': state,
      });
    }
  };
  workers.addCallback(reportWorkers);
  let solvers: ReadonlyMap<StreamId, string> | undefined;
  const attributesOf = (task: Task | undefined) => withSolver(task && solvers?.get(task.streamId));
  const observer: Observer = {
    attached(byStream) {
      solvers = byStream;
    },
    started(_worker, tasks, at) {
      const own = attributesOf(tasks[0]);
      for (const task of tasks) queueDurations.record((at - task.queuedAt) / SECOND_MS, own);
    },
    done(_worker, tasks, times) {
      const own = attributesOf(tasks[0]);
      outcomes.add(tasks.length, { ...own, 'rearguard.outcome': 'done' });
      for (const i of tasks.keys())
        runDurations.record((typeof times === 'number' ? times : (times[i] as number)) / SECOND_MS, own);
    },
    failed(task, { runTime, error }) {
      const own = attributesOf(task);
      outcomes.add(1, { ...own, 'rearguard.outcome': 'failed', 'error.type': error.name });
      runDurations.record(runTime / SECOND_MS, { ...own, 'error.type': error.name });
    },
    retried(task, { runTime, error }) {
      const own = attributesOf(task);
      retries.add(1, { ...own, 'error.type': error.name });
      runDurations.record(runTime / SECOND_MS, { ...own, 'error.type': error.name });
    },
    cancelled(tasks) {
      const own = attributesOf(tasks[0]);
      outcomes.add(tasks.length, { ...own, 'rearguard.outcome': 'cancelled' });
    },
    workerLost() {
      losses.add(1, attributes);
    },
  };
  return {
    observer,
    stop() {
      for (const remove of callbacks) remove();
      workers.removeCallback(reportWorkers);
    },
  };
}
