import type { SchedulerLike, Subscription } from 'rxjs';
import { snapshot } from '#codec';
import { captureContext } from '#platform';
import { readSchedulerFrame, type SchedulerDownFrame } from '../../../base/protocol/scheduler-frames.js';
import type { CloneWarning } from '../../../base/serialization/clone-warning.js';
import { detach } from '../../../base/serialization/detach.js';
import type { Serializer } from '../../../base/serialization/serializer.js';
import type { TaskFactory } from '../../../base/types/thread-scheduler.js';
import { warnOfStuckScheduler } from '../../../platform/scheduler-timeout-warning.js';
import { SchedulerRuntime } from '../../../worker/scheduler/scheduler-runtime.js';
import type { SchedulerThread, SchedulerThreadEvents } from '../scheduler-link.js';
import { defer } from './simulated-channel.js';

export interface InlineSchedulerConfig {
  readonly tasks: TaskFactory<unknown, never>;
  /** The scheduler's serializer, which may differ from the pool's. */
  readonly serializer?: Serializer | undefined;
  readonly data: unknown;
  readonly stopTimeout: number;
  readonly cloneWarning?: CloneWarning | undefined;
  readonly clock: SchedulerLike;
}

/**
 * Starts a `fromThread` scheduler that is not a thread. It uses the same runtime and the same cloned frames as a
 * thread, but runs on the caller's thread.
 * If it cannot be released in time, it is abandoned: there is no thread to terminate.
 */
export function inlineScheduler(config: InlineSchedulerConfig, events: SchedulerThreadEvents): SchedulerThread {
  const { tasks, serializer, data, stopTimeout, clock, cloneWarning } = config;
  let stopTimer: Subscription | undefined;
  let isGone = false;
  const gone = (): void => {
    if (isGone) return;
    isGone = true;
    stopTimer?.unsubscribe();
    events.gone('exited unexpectedly', undefined);
  };
  const inContext = captureContext();
  const runtime = new SchedulerRuntime(tasks, snapshot('data', data, {}), {
    post(message, transfer) {
      const copy = readSchedulerFrame(detach(message, transfer));
      defer(() => isGone || events.frame(copy));
    },
    cloneWarning,
    serializer,
    now: () => clock.now(),
    later: (work) => defer(() => inContext(work)),
    leave: () => defer(gone),
    exit: gone,
  });
  const send = (frame: SchedulerDownFrame): void => defer(() => isGone || inContext(() => runtime.receive(frame)));
  defer(() => inContext(() => runtime.start()));
  return {
    request: (count) => send({ type: 'request', count }),
    close() {
      send({ type: 'close' });
      stopTimer = clock.schedule(() => {
        warnOfStuckScheduler('ended its thread', stopTimeout, 'data');
        gone();
      }, stopTimeout);
    },
  };
}
