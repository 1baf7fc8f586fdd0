import type { SchedulerLike, Subscription } from 'rxjs';
import { pack } from '#codec';
import {
  readSchedulerFrame,
  type SchedulerDownFrame,
  type SchedulerUpFrame,
} from '../../../base/protocol/scheduler-frames.js';
import type { CloneLossFrame } from '../../../base/serialization/clone-warning.js';
import type { SourceStartOptions } from '../../../base/types/source.js';
import type { WorkerSource } from '../../../platform/platform-types.js';
import { warnOfStuckScheduler } from '../../../platform/scheduler-timeout-warning.js';
import type { SchedulerThread, SchedulerThreadEvents } from '../scheduler-link.js';
import { reasonOf } from './thread-failure.js';
import { ThreadHandle } from './thread-handle.js';

export interface SchedulerThreadConfig extends SourceStartOptions {
  readonly source: WorkerSource;
  readonly data: unknown;
  readonly clock: SchedulerLike;
}

/**
 * Starts a scheduler in a real thread. The thread keeps the process alive until it is gone, so that the scheduler is
 * always released.
 */
export function schedulerThread(config: SchedulerThreadConfig, events: SchedulerThreadEvents): SchedulerThread {
  const { source, data, startTimeout, stopTimeout, clock, cloneWarning } = config;
  let stopTimer: Subscription | undefined;
  const handle = new ThreadHandle(
    {
      source,
      thread: { name: 'rearguard scheduler', workerData: data },
      startTimeout,
      clock,
      call: 'exposeScheduler',
      startFrame: () => ({ type: 'schedule', data: pack(data), reportsCloneLoss: cloneWarning !== undefined }),
    },
    {
      frame(message) {
        const frame = readSchedulerFrame(message) as SchedulerUpFrame | CloneLossFrame;
        if (frame.type === 'clone-loss') return cloneWarning?.report(frame.loss);
        if (frame.type === 'ready' && !handle.ready()) return;
        if (frame.type === 'ended' || frame.type === 'released') {
          stopTimer?.unsubscribe();
          handle.leaving();
        }
        events.frame(frame);
      },
      gone({ failure, exitCode }) {
        stopTimer?.unsubscribe();
        events.gone(reasonOf(failure, { exitCode }), failure?.cause);
      },
    },
  );
  return {
    request: (count) => handle.post({ type: 'request', count } satisfies SchedulerDownFrame),
    close() {
      // A thread that is still loading has not started the scheduler.
      if (handle.progress === 'loading') return void handle.terminate();
      handle.post({ type: 'close' } satisfies SchedulerDownFrame);
      stopTimer = clock.schedule(() => {
        warnOfStuckScheduler('ended its thread', stopTimeout, 'data');
        void handle.terminate();
      }, stopTimeout);
    },
  };
}
