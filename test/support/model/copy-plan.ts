import type { Task } from '../../../src/base/contract/task.js';
import type { TaskQueue } from '../../../src/base/contract/task-queue.js';
import type { Rests } from '../../../src/dispatch/plan/model/feed.js';
import { ABANDONED, type Feed, type PlanState } from '../../../src/dispatch/plan/model/plan-state.js';
import { newResultOrder, type ResultOrder } from '../../../src/dispatch/plan/model/result-order.js';
import { newRests } from '../../../src/dispatch/plan/rules/rests.js';
import { FifoQueue } from '../../../src/dispatch/queue/fifo-queue.js';
import type { Entry } from '../../../src/dispatch/queue/keyed-entry.js';
import { KeyedQueue } from '../../../src/dispatch/queue/keyed-queue.js';
import { deepCopy } from './deep-copy.js';

/** All that a keyed queue knows about tasks, in the order in which they came. */
export const entriesOf = (queue: KeyedQueue): Entry[] => [...Reflect.get(queue, 'entries').values()];

export const hasKeys = ({ feeds }: PlanState): boolean =>
  [...feeds.values()].some(({ queue }) => queue instanceof KeyedQueue);

/** The tasks of a queue, in order: first those that were put back, then the others. */
export function tasksIn(queue: TaskQueue): { lane: readonly Task[]; waiting: readonly Task[] } {
  if (queue instanceof KeyedQueue) {
    return { lane: [], waiting: entriesOf(queue).flatMap(({ task, isWaiting }) => (isWaiting ? [task] : [])) };
  }
  const { returned } = queue;
  const tasks = queue.clear();
  const [lane, waiting] = [tasks.slice(0, returned), tasks.slice(returned)];
  queue.putBack(lane);
  for (const task of waiting) queue.push(task);
  return { lane, waiting };
}

/**
 * Copies the state and shares nothing that `plan` changes. A task that is referenced from several places is one task in
 * the copy as well. Finished attempts are shared: they are replaced, never changed.
 */
export function copyPlan(state: PlanState): PlanState {
  if (hasKeys(state)) return deepCopy(state);
  const copies = new Map<Task, Task>();
  const copyTask = (task: Task): Task => {
    const known = copies.get(task);
    if (known) return known;
    const copy = { ...task, several: task.several && { ...task.several } };
    copies.set(task, copy);
    return copy;
  };
  const workers: PlanState['workers'] = new Map();
  for (const [id, worker] of state.workers) {
    const open = worker.openLeases.map((entry) =>
      entry === undefined || entry === ABANDONED ? entry : copyTask(entry),
    );
    const holding = new Map([...worker.leasesHoldingKeys].map(([lease, task]) => [lease, copyTask(task)]));
    workers.set(id, {
      ...worker,
      openLeases: open,
      abandoned: new Map(worker.abandoned),
      leasesHoldingKeys: holding,
      tasksToUnlock: [],
    });
  }
  const feeds: PlanState['feeds'] = new Map();
  for (const [id, feed] of state.feeds) {
    const { lane, waiting } = tasksIn(feed.queue);
    const queue = new FifoQueue();
    queue.isResting = (feed.queue as FifoQueue).isResting;
    queue.putBack(lane.map(copyTask));
    for (const task of waiting) queue.push(copyTask(task));
    const waitingRetry = new Set([...feed.waitingRetry].map(copyTask));
    const giving = new Set([...feed.emittingTasks].map(copyTask));
    const order = feed.order && copyOrder(state, feed, feed.order, copyTask);
    const held = new Map([...feed.lockedKeys].map(([task, holding]) => [copyTask(task), { ...holding }]));
    const families = feed.families.map(copyTask);
    feeds.set(id, {
      ...feed,
      queue,
      waitingRetry,
      inDoubt: feed.inDoubt && new Set([...feed.inDoubt].filter((task) => feed.waitingRetry.has(task)).map(copyTask)),
      rests: feed.rests && copyRests(feed.rests, copyTask),
      movingTasks: feed.movingTasks && new Set([...feed.movingTasks].map(copyTask)),
      emittingTasks: giving,
      lockedKeys: held,
      order,
      families,
      workersUsed: new Set(feed.workersUsed),
    });
  }
  const unranked: Feed[] = [];
  for (const { id } of state.unranked) {
    const feed = feeds.get(id);
    if (feed) unranked.push(feed);
  }
  const pace = state.rateLimiter && {
    ...state.rateLimiter,
    recent: state.rateLimiter.recent.map((each) => ({ ...each })),
  };
  return {
    ...state,
    gates: deepCopy(state.gates),
    queueTimers: state.queueTimers.copy(),
    sendTime: { ...state.sendTime },
    rateLimiter: pace,
    workers,
    feeds,
    closedFeedCounts: { ...state.closedFeedCounts },
    solvers: deepCopy(state.solvers),
    changed: { feeds: [], workers: [] },
    unranked,
    feedRanking: state.feedRanking.copy(),
    accountRanking: state.accountRanking.copy(),
    heldBack: state.heldBack.copy(),
    workersByLoad: state.workersByLoad.copy(),
    overloadedWorkers: state.overloadedWorkers.copy(),
    revokingWorkers: new Set(state.revokingWorkers),
    avoiding: new Map(
      [...state.avoiding].map(([key, { worker, tasks }]) => [
        key,
        { worker, tasks: new Set([...tasks].map(copyTask)) },
      ]),
    ),
    totals: { ...state.totals },
    restingFeeds: new Set([...state.restingFeeds].map(({ id }) => feeds.get(id) as Feed)),
    emittingOrderedFeeds: new Set(state.emittingOrderedFeeds),
  };
}

export const endsOf = ({ ends }: Rests): { task: Task; at: number }[] => [...Reflect.get(ends, 'values')];

function copyRests(rests: Rests, copyTask: (task: Task) => Task): Rests {
  const { ends } = newRests();
  for (const { task, at } of endsOf(rests)) ends.push({ task: copyTask(task), at });
  return { ends, keys: new Map(rests.keys) };
}

function copyOrder(
  state: PlanState,
  { id, pulled, enqueued }: Feed,
  { head, inFlight, released, extraCapacity, extraCapacityUntil }: ResultOrder,
  copyTask: (task: Task) => Task,
): ResultOrder {
  const copy = { ...newResultOrder(), head, released, extraCapacity, extraCapacityUntil };
  const open = new Set(tasksOf(state).flatMap(({ feed, seq }) => (feed === id ? [seq] : [])));
  for (let seq = head; seq < pulled + enqueued; seq++) if (!open.has(seq)) copy.settledAhead.add(seq);
  for (const [seq, task] of inFlight) copy.inFlight.set(seq, copyTask(task));
  return copy;
}

/** All tasks without an outcome. */
export function tasksOf(state: PlanState): Task[] {
  const all: Task[] = [];
  for (const { queue, waitingRetry } of state.feeds.values()) {
    const { lane, waiting } = tasksIn(queue);
    all.push(...lane, ...waiting, ...waitingRetry);
  }
  for (const { openLeases } of state.workers.values()) {
    for (const entry of openLeases) if (entry !== undefined && entry !== ABANDONED) all.push(entry);
  }
  return all;
}
