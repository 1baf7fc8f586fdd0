import type { SchedulerLike } from 'rxjs';
import { captureContext } from '#platform';
import { outsideZone } from '../base/interop/zones.js';
import type { EventLoop } from '../base/types/source.js';
import { nextTurn } from './next-turn.js';

/** The real clock and event loop. */
export const eventLoop: EventLoop = {
  now: () => performance.now(),
  yieldToLoop(resume) {
    const inContext = captureContext();
    return outsideZone(() => nextTurn(() => inContext(resume)));
  },
};

/**
 * The event loop of a clock that tests may make virtual. The real event loop does not run during virtual time, so work
 * resumes on a real turn or on a timer of the clock, whichever comes first.
 */
export const eventLoopOf = (clock: SchedulerLike): EventLoop => ({
  now: () => clock.now(),
  yieldToLoop(resume) {
    const inContext = captureContext();
    const cancel = (): void => {
      cancelTurn();
      timer.unsubscribe();
    };
    const resumeOnce = (): void => {
      cancel();
      resume();
    };
    const cancelTurn = eventLoop.yieldToLoop(resumeOnce);
    const timer = clock.schedule(() => inContext(resumeOnce));
    return cancel;
  },
});
