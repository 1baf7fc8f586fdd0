import type { SchedulerLike } from 'rxjs';
import { wallClock } from '../platform/clocks.js';
import { eventLoopOf } from '../platform/event-loop.js';
import type { CheckedPoolOptions } from './options/check-options.js';
import type { CoreConfig } from './pool-engine.js';

/** What the options say to the engine. */
export function engineSettings(options: CheckedPoolOptions, clock: SchedulerLike): CoreConfig {
  const { concurrency, startTimeout, stopTimeout, checkClones, serializer } = options;
  const eventLoop = clock === wallClock ? undefined : eventLoopOf(clock);
  return {
    concurrency,
    options,
    clock,
    serializer,
    spread: options.spread,
    outageTimeout: options.outageTimeout,
    remote: options.isolation === 'process' ? 'another process' : undefined,
    sourceOptions: { startTimeout, stopTimeout, checkClones, serializer, eventLoop },
    now: () => clock.now(),
  };
}
