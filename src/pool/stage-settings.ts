import type { SchedulerLike } from 'rxjs';
import { warn } from '#platform';
import type { DispatcherConfig } from '../dispatch/dispatcher.js';
import { fairClock, wallClock } from '../platform/clocks.js';
import { eventLoopOf } from '../platform/event-loop.js';
import type { Crew } from '../workers/crew.js';
import type { CheckedPoolOptions } from './options/check-options.js';
import type { CoreConfig } from './pool-engine.js';

/** What the options say to the engine. */
export function engineSettings(options: CheckedPoolOptions, clock: SchedulerLike): CoreConfig {
  const { concurrency, queueCapacity, queueBytes, startTimeout, stopTimeout, checkClones, serializer } = options;
  const capacity = options.size.max * concurrency;
  const eventLoop = clock === wallClock ? undefined : eventLoopOf(clock);
  return {
    concurrency,
    options,
    clock,
    serializer,
    spread: options.spread,
    outageTimeout: options.outageTimeout,
    capacity,
    queueBytes,
    maxUnsettled: queueCapacity + capacity,
    remote: options.isolation === 'process' ? 'another process' : undefined,
    sourceOptions: { startTimeout, stopTimeout, checkClones, serializer, eventLoop },
    now: () => clock.now(),
    after: (ms, work) => clock.schedule(work, ms),
  };
}

/** What the options say to the dispatcher, and how it reaches the crew. */
export function dispatcherSettings(
  options: CheckedPoolOptions,
  clock: SchedulerLike,
  crew: Crew,
): Omit<DispatcherConfig, 'changed'> {
  return {
    ...options,
    afterTasks: options.recycle.afterTasks,
    canSeeRunning: typeof SharedArrayBuffer !== 'undefined',
    canMove: options.isolation !== 'process',
    allowsLongBatches: clock === wallClock,
    clock,
    fair: clock === wallClock ? fairClock : undefined,
    warn,
    send: (worker, frame, transfer) => crew.send(worker, frame, transfer),
    revokeUnstarted: (worker, count) => crew.revokeUnstarted(worker, count),
    running: (worker) => crew.running(worker),
    terminateWorker: (worker, what) => crew.terminateWorker(worker, what),
    setWantedWorkers: (workers) => crew.setWantedWorkers(workers),
  };
}
