import type { LeaseId, Task } from '../../../base/contract/task.js';
import { activeOrder, isHead } from '../model/advance-ordered-head.js';
import { markFeedChanged } from '../model/change-tracking.js';
import type { Command } from '../model/events-and-commands.js';
import type { OwnProgress, OwnTask } from '../model/own-task.js';
import type { Feed, PlanState, WorkerLedger } from '../model/plan-state.js';
import { resultsPerSlot } from '../model/result-bytes.js';
import { MAX_CREDIT, resultRoom, resultRoomBehindHead } from '../model/result-room.js';
import { hasFreeSlot } from '../model/running-totals.js';

/** Results that a task may send at first if it is likely to have several and there is room. */
const INITIAL_CREDIT = 16;

/**
 * Gives credit to tasks that are about to be sent to a worker, and returns how many results each may send at first. The
 * tasks must already be counted as in flight.
 */
export function grantResultCredit(feed: Feed, worker: WorkerLedger, first: LeaseId, tasks: readonly OwnTask[]): number {
  if (feed.rerun === undefined) return 0;
  if (!feed.isMultiResult) return 1;
  const order = activeOrder(feed);
  const startsWithHead = isHead(feed, tasks[0] as Task);
  const extra = Math.floor((startsWithHead ? resultRoom(feed) : resultRoomBehindHead(feed)) / (2 * tasks.length));
  const allowed =
    1 + Math.max(0, Math.min(INITIAL_CREDIT - 1, Math.floor(resultsPerSlot(feed) / tasks.length) - 1, extra));
  feed.outstandingResultCredit += (allowed - 1) * tasks.length;
  for (const [i, task] of tasks.entries()) {
    const delivered = feed.rerun === 'repeat' ? 0 : (task.several?.delivered ?? 0);
    task.several = { worker: worker.id, lease: first + i, allowed, received: 0, delivered };
    order?.inFlight.set(task.seq, task);
  }
  return allowed;
}

/**
 * Gives more credit to tasks that run low, in turn, before new tasks take the room. If a new task could start at once,
 * it gets a share of the room. If room is short, every second turn belongs to the new task alone.
 *
 * Returns the feeds in which room was left for a new task. Pass them to `distributeLeftoverCredit` once tasks were
 * handed out.
 */
export function topUpResultCredit(state: PlanState, commands: Command[]): readonly Feed[] {
  let feedsWithRoom: Feed[] | undefined;
  const { feeds } = state.changed;
  for (const feed of feeds) {
    if (feed.emittingTasks.size === 0) continue;
    topUpHead(feed, commands);
    const room = resultRoomBehindHead(feed);
    if (room <= 0) continue;
    const leavesRoom = feed.queue.ready > 0 && hasFreeSlot(state);
    if (leavesRoom) {
      feedsWithRoom ??= [];
      feedsWithRoom.push(feed);
      if (room < INITIAL_CREDIT * feed.emittingTasks.size) {
        feed.servedNewTaskLast = !feed.servedNewTaskLast;
        if (feed.servedNewTaskLast) continue;
      }
    }
    topUpOthers(feed, leavesRoom ? 1 : 0, commands);
  }
  return feedsWithRoom ?? NO_FEEDS;
}

const maxCredit = (feed: Feed): number => Math.min(MAX_CREDIT, resultsPerSlot(feed));

const NO_FEEDS: readonly Feed[] = [];

/**
 * Gives the room that new tasks did not take to tasks that run low, because no task may wait for credit while there is
 * room. A new task may not have started after all.
 *
 * Returns whether any credit was given. If so, a feed whose new task held up other feeds may have no room for it now,
 * and the others can go ahead.
 */
export function distributeLeftoverCredit(state: PlanState, feeds: readonly Feed[], commands: Command[]): boolean {
  const before = commands.length;
  for (const feed of feeds) {
    markFeedChanged(state, feed);
    topUpHead(feed, commands);
    topUpOthers(feed, 0, commands);
  }
  return commands.length > before;
}

/**
 * Gives credit to the head of an ordered feed before all other tasks, because no other results reach the consumer until
 * the head has ended.
 */
function topUpHead(feed: Feed, commands: Command[]): void {
  const order = activeOrder(feed);
  const head = order?.inFlight.get(order.head);
  if (!head?.several || !feed.emittingTasks.has(head)) return;
  const left = head.several.allowed - head.several.received;
  const count = Math.min(maxCredit(feed) - left, resultRoom(feed));
  if (left <= INITIAL_CREDIT / 2 && count > 0 && count >= left) sendCredit(feed, head.several, count, commands);
}

/**
 * Gives credit to the other tasks that run low. Afterwards there is no room left, or no task waits for credit.
 * `newTasks` is the number of new tasks that share the room.
 */
function topUpOthers(feed: Feed, newTasks: number, commands: Command[]): void {
  for (const task of [...feed.emittingTasks]) {
    const { several } = task;
    if (!several || (feed.order && isHead(feed, task))) continue;
    const left = several.allowed - several.received;
    // The task may end before it needs more.
    if (left > INITIAL_CREDIT / 2) continue;
    const count = Math.min(
      maxCredit(feed) - left,
      Math.ceil(resultRoomBehindHead(feed) / (feed.emittingTasks.size + newTasks)),
    );
    if (count <= 0 && left < maxCredit(feed)) return;
    // Smaller grants would cost a message for nearly every result. A task without any credit gets what there is.
    if (count < left) continue;
    sendCredit(feed, several, count, commands);
    // Its turn is over: move it to the end.
    feed.emittingTasks.delete(task);
    feed.emittingTasks.add(task);
  }
}

/** Gives credit beyond `resultCapacity` to a task behind the head of an ordered feed. */
export function grantExtraCredit(feed: Feed, { seq, several }: OwnTask, commands: Command[]): void {
  const { order } = feed;
  if (!order || !several) return;
  const count = maxCredit(feed);
  order.extraCapacity += count;
  order.extraCapacityUntil = Math.max(order.extraCapacityUntil, seq);
  sendCredit(feed, several, count, commands);
}

function sendCredit(feed: Feed, several: OwnProgress, count: number, commands: Command[]): void {
  several.allowed += count;
  feed.outstandingResultCredit += count;
  commands.push({ type: 'credit', worker: several.worker, lease: several.lease, until: several.allowed });
}
