import type { Task, WorkerId } from '../../../base/contract/task.js';
import { WorkerLostError } from '../../../base/errors/error-classes.js';
import { NO_KEY } from '../../../base/task-marks.js';
import type { TasksFrame } from '../../../base/wire/worker-frames.js';
import type { PlanView } from '../../../pool/extension.js';
import type { BatchMessage } from '../protocol/messages.js';
import type { JournalEntries } from './journal-port.js';

/** Begins the reason of a loss if the whole host is gone. */
export const LOST_WITH_HOST = 'was lost with its host, which ';

const hasLostHost = ({ history = [] }: Task): boolean =>
  history.some(({ error }) => error instanceof WorkerLostError && error.reason.startsWith(LOST_WITH_HOST));

/** Adds to a frame what its host must know. */
export function batchMessage(
  { feeds, assigner }: PlanView,
  slot: WorkerId,
  frame: TasksFrame,
  tasks: readonly Task[],
  entries: JournalEntries | undefined,
  avoids: BatchMessage['avoids'],
): BatchMessage {
  const first = tasks[0] as Task;
  const { maxAttempts = 1, rerun, order } = feeds.get(first.feed) ?? {};
  const skips = entries?.given?.map((given, at) => given + (frame.skips?.[at] ?? 0));
  // Its last attempt must not be lost because of another task, nor take one with it.
  const needsHost = first.losses >= (first.maxAttempts ?? maxAttempts) - 1 && hasLostHost(first);
  const hasOnlyAttempt = maxAttempts === 1 || tasks.some((task) => task.maxAttempts === 1);
  return {
    type: 'batch',
    slot,
    frame: skips ? { ...frame, skips } : frame,
    timeouts: frame.timed ? timeoutsOf(tasks, assigner !== undefined) : undefined,
    alone: first.suspect ? (needsHost ? 'host' : 'worker') : undefined,
    ...(avoids && { avoids }),
    hasKeys: first.key !== NO_KEY,
    names: entries?.names,
    input: entries?.input,
    isOnce: entries !== undefined && maxAttempts === 1,
    // In an ordered stream it may wait for a task that needs this very worker.
    keepsWorker: (hasOnlyAttempt || rerun === 'fail') && !order,
  };
}

/** A window has the shortest limit of its tasks. */
function timeoutsOf(tasks: readonly Task[], isWindow: boolean): BatchMessage['timeouts'] {
  const each = tasks.map(({ timeout = Number.POSITIVE_INFINITY }) => timeout);
  const shortest = each.reduce((a, b) => Math.min(a, b));
  if (shortest === Number.POSITIVE_INFINITY) return undefined;
  return { shortest, each: isWindow || each.every((ms) => ms === shortest) ? undefined : each };
}
