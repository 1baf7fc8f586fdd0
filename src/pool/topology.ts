import type { SchedulerLike } from 'rxjs';
import { captureContext, channels, warn } from '#platform';
import { Dispatcher } from '../dispatch/dispatcher.js';
import { ObserverHub } from '../dispatch/observer-hub.js';
import { wallClock } from '../platform/clocks.js';
import { Members } from '../quorum/members.js';
import type { OpenLink } from '../workers/link/link.js';
import { createSupervisor } from './open-workers.js';
import type { CheckedPoolOptions } from './options/check-options.js';
import { PoolEngine } from './pool-engine.js';
import { engineSettings } from './stage-settings.js';

/**
 * Wires the stages of a pool, and starts its workers. `isOneOff`: the pool serves one run.
 *
 *     scheduler ──► queue ──► dispatcher ◄══► crew ──► quorum ──► shutdown
 *         ▲                     │    │                               │
 *         └────── credits ──────┘    └──► results ──► you ◄── complete
 *
 * Each stream brings its own scheduler and results (`streams/definition.ts`) to `engine.streams`.
 */
export function createPool(
  options: CheckedPoolOptions,
  open: OpenLink,
  clock: SchedulerLike = wallClock,
  isOneOff = false,
): PoolEngine {
  const observers = new ObserverHub();
  if (channels) observers.add(channels(options.name, captureContext()));
  const settings = engineSettings(options, clock);
  return new PoolEngine(settings, (engine) => {
    // Quorum: the states of all schedulers and workers. The shutdown of the engine asks it whether the pool is over.
    const membership = new Members();
    // Crew: its answers and losses go to the dispatcher, and its states to the quorum (`worker-events.ts`).
    const crew = createSupervisor(options, open, clock, isOneOff);
    // Dispatch: pulls tasks from the schedulers, hands them to the crew, and gives their outcomes to the results.
    const dispatcher = new Dispatcher({
      options,
      clock,
      observers,
      workers: crew,
      changed: () => engine.changed(),
    });
    open.logs?.connect(engine.logs$, observers);
    open.lingering?.connect(engine, crew, (worker) => (dispatcher.holdsKeys(worker) ? 1 : 0));
    return { membership, crew, dispatcher, observers, lingering: open.lingering, warn };
  });
}
