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
 * The event loop of a clock that tests may make virtual. No real turn comes while virtual time runs, so a timer of the
 * clock resumes, too. The first of the two counts.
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
