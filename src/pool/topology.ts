import type { SchedulerLike } from 'rxjs';
import { background, captureContext, channels, warn } from '#platform';
import { Crew, type CrewEvents } from '../crew/crew.js';
import type { OpenLink } from '../crew/link/link.js';
import type { StartTimer } from '../crew/timers.js';
import { Dispatcher } from '../dispatch/dispatcher.js';
import { ObserverHub } from '../dispatch/observer-hub.js';
import { fairClock, wallClock } from '../platform/clocks.js';
import { eventLoopOf } from '../platform/event-loop.js';
import { PoolMembership } from '../quorum/pool-members.js';
import { promiseSink } from '../results/promise-sink.js';
import { PoolAddons } from './addons/pool-addons.js';
import type { CheckedPoolOptions } from './options/check-options.js';
import { capacityOf } from './options/window-option-rules.js';
import { PoolEngine, type StageEvents } from './pool-engine.js';
import type { PoolCore, PoolCrew } from './pool-types.js';

/** Wraps a kind of timer so that it does not count time in which this thread was blocked. */
const withFairClock =
  (timer: StartTimer): StartTimer =>
  (work, ms) => {
    const waiting = fairClock.start(timer, work, ms);
    return () => waiting.unsubscribe();
  };

/** Creates the workers of this machine. They are started, even later ones, in the present async context. */
export function createCrew(
  options: CheckedPoolOptions,
  open: OpenLink,
  clock: SchedulerLike,
  events: CrewEvents,
): Crew {
  const inContext = captureContext();
  const timers = clock === wallClock && { background, fair: withFairClock };
  return new Crew({ ...options, ...timers, clock, open: (id, told) => inContext(() => open(id, told)) }, events);
}

/** Creates a pool on this machine and starts its workers. */
export const createPool = (options: CheckedPoolOptions, open: OpenLink, clock: SchedulerLike = wallClock): PoolCore =>
  assemblePool(options, clock, ({ workers }) => createCrew(options, open, clock, workers), open);

/**
 * Assembles a pool from its stages. This is the only place that knows every stage; it makes no decisions.
 *
 * @param open - the way to the workers; undefined if they are on other machines
 */
export function assemblePool(
  options: CheckedPoolOptions,
  clock: SchedulerLike,
  crewOf: (events: StageEvents) => PoolCrew,
  open?: OpenLink,
): PoolEngine {
  const { concurrency, queueCapacity, startTimeout, stopTimeout, recycle, checkClones } = options;
  const { maxQueue = Number.POSITIVE_INFINITY } = options;
  const watch = new ObserverHub(() => clock.now());
  if (channels) watch.add(channels(options.name, captureContext()));
  const eventLoop = clock === wallClock ? undefined : eventLoopOf(clock);
  const patience = { startTimeout, stopTimeout, checkClones, eventLoop };
  const later = (work: () => void): void => void clock.schedule(work);
  const remote = open ? (options.isolation === 'process' ? 'another process' : undefined) : 'another machine';
  const after = (ms: number, work: () => void) => clock.schedule(work, ms);
  const capacity = capacityOf(options);
  const config = { maxUnsettled: queueCapacity + capacity, concurrency, capacity, maxQueue, patience, later, after };
  return new PoolEngine({ ...config, remote, queueBytes: options.queueBytes, now: () => clock.now() }, (core) => {
    const membership = new PoolMembership();
    const crew = crewOf(core);
    const dispatcher: Dispatcher = new Dispatcher({
      ...options,
      afterTasks: recycle.afterTasks,
      canSeeRunning: typeof SharedArrayBuffer !== 'undefined',
      clock,
      fair: clock === wallClock ? fairClock : undefined,
      watch,
      canMove: remote === undefined,
      isRemote: !open,
      hasLabels: !open,
      send: (worker, frame, transfer) => crew.send(worker, frame, transfer),
      revokeUnstarted: (worker, count) => crew.revokeUnstarted(worker, count),
      running: (worker) => crew.running?.(worker),
      terminateWorker: (worker, what) => crew.terminateWorker?.(worker, what),
      setWantedWorkers: (workers) => crew.setWantedWorkers?.(workers),
      setHeldWorkers: (count, isStarving) =>
        crew.setHeldWorkers?.(count, isStarving) ?? count >= dispatcher.state.workers.size,
      warn,
      failed: (error) => core.failAll(error),
      changed: () => core.changed(),
    });
    open?.logs?.connect(core.logs$, watch);
    open?.lingering?.connect(core, crew, (worker) => dispatcher.state.workers.get(worker)?.leasesHoldingKeys.size);
    const calls = () => promiseSink({ later, told: () => core.changed() });
    return {
      membership,
      lingering: open?.lingering,
      crew,
      dispatcher,
      calls,
      observers: watch,
      warn,
      addons: new PoolAddons(options, dispatcher),
    };
  });
}
