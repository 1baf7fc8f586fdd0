import { ArrayQueue } from '../../../base/collections/array-queue.js';
import type { FailedAttempt } from '../../../base/contract/outcome.js';
import type { KeyAndPriority, Marks, StreamId, Task } from '../../../base/contract/task.js';
import type { TransferList } from '../../../base/contract/transfer-list.js';
import { movedArguments, unwrapMove } from '../../../base/interop/moved-value.js';
import { toMove } from '../../../base/serialization/pack-values.js';
import { NO_KEY } from '../../../base/task-marks.js';
import { advanceHead } from '../model/advance-ordered-head.js';
import { changeFeed, markFeedChanged } from '../model/change-tracking.js';
import type { Command, PlanEvent } from '../model/events-and-commands.js';
import { recordTaskBytes } from '../model/look-ahead.js';
import type { OwnTask } from '../model/own-task.js';
import { type Feed, type FeedConfig, type PlanState, unsettled } from '../model/plan-state.js';
import { newResultOrder } from '../model/result-order.js';
import { seedEstimate } from '../model/task-cost.js';
import { Families } from '../model/task-families.js';
import { rankCalls } from '../rules/call-priority.js';
import { updateTarget } from '../rules/long-batches.js';

/**
 * Opens a feed. On a tie, a new feed goes before the feed that was served last, but after feeds that have waited
 * longer.
 */
export function openFeed(state: PlanState, config: FeedConfig): void {
  const feed = newFeed(config, state.turns - 0.5);
  if (state.rankedCalls) rankCalls(state, feed);
  widen(state, feed, state.addedSlots);
  state.feeds.set(feed.id, feed);
  updateTarget(state);
  seedEstimate(state, feed);
  markFeedChanged(state, feed);
}

/** Lets every stream hold more tasks, or fewer, because the number of slots has changed. */
export function resize(state: PlanState, by: number): void {
  state.addedSlots += by;
  for (const feed of state.feeds.values()) {
    widen(state, feed, by);
    markFeedChanged(state, feed);
  }
}

function widen({ addedSlots }: PlanState, feed: Feed, slots: number): void {
  if (feed.maxUnsettled > 0) feed.maxUnsettled += slots;
  if (feed.slots !== undefined) feed.slots += slots;
  if (feed.byteLimit) feed.byteLimit.slots += slots;
  if (feed.growsWithSlots) feed.resultCapacity = Math.max(feed.resultCapacity, 2 * (feed.slots ?? addedSlots));
}

/**
 * Creates a feed. Every property is listed by name, because objects made with a spread can differ in shape, and a new
 * shape discards the code that was compiled for the old one.
 */
function newFeed(config: FeedConfig, turn: number): Feed {
  const { id, maxUnsettled, resultCapacity, maxAttempts, timeout, rerun, hasTimeouts } = config;
  return {
    id,
    solver: config.solver,
    queue: config.queue,
    maxUnsettled,
    resultCapacity,
    resultBytes: config.resultBytes,
    slots: config.slots,
    maxAttempts,
    timeout,
    rerun,
    hasTimeouts,
    movingTasks: undefined,
    byteLimit: config.byteLimit,
    growsWithSlots: config.growsWithSlots,
    onQueued: config.onQueued,
    taskBytes: 0,
    sourceOpen: true,
    draining: false,
    credits: 0,
    pendingPulls: 0,
    pulled: 0,
    enqueued: 0,
    inFlight: 0,
    waitingRetry: new Set(),
    delayed: undefined,
    inDoubt: undefined,
    rests: undefined,
    lockedKeys: new Map(),
    done: 0,
    failed: 0,
    cancelled: 0,
    retried: 0,
    unconsumed: 0,
    untold: 0,
    resultSize: 0,
    hasHeldPool: false,
    isPaged: false,
    isMultiResult: false,
    emittingTasks: new Set(),
    outstandingResultCredit: 0,
    order: config.ordered ? newResultOrder() : undefined,
    servedNewTaskLast: false,
    serviceMs: undefined,
    sendMs: undefined,
    batch: 1,
    chargedMs: 0,
    estimatedInFlightMs: 0,
    isRanked: false,
    isCoalescing: false,
    isNew: true,
    unmeasuredInFlight: 0,
    lastServedTurn: turn,
    families: new Families(),
    workersUsed: new Set(),
    countedReady: 0,
    countedInFlight: 0,
    countedQueued: 0,
    isCounted: false,
    isChanged: false,
    needsRanking: false,
  };
}

/** Queues the tasks that the source delivered. Ignored if the feed is over or its source has ended. */
export function addTasks(state: PlanState, event: PlanEvent & { type: 'pulled' }, commands: Command[]): void {
  const { values } = event;
  const feed = changeFeed(state, event.feed);
  if (!feed?.sourceOpen) return;
  feed.credits = Math.max(0, feed.credits - values.length - (event.revoked ?? 0));
  if (event.isPaged) feed.isPaged = true;
  if (event.taskBytes) recordTaskBytes(feed, event.taskBytes, values.length, unsettled(feed));
  if (feed.maxUnsettled === 0 && event.marks?.[0]?.priority && !state.rankedCalls)
    for (const each of state.feeds.values()) rankCalls(state, each);
  queueTasks(state, feed, event, commands);
}

function queueTasks(state: PlanState, feed: Feed, event: PlanEvent & { type: 'pulled' }, commands: Command[]): void {
  const { values, marks, at, cancellable, delay, maxAttempts, timeout = feed.timeout } = event;
  for (let i = 0; i < values.length; i++) {
    const move = unwrapMove(values[i]);
    // Only a call moves. A stream may have a journal, so its tasks must be able to run again.
    const wish = feed.maxUnsettled === 0 && (move?.list ?? movedArguments(values[i]));
    const transfer = wish ? [...wish, ...(event.transfer ?? [])] : event.transfer;
    const task = newTask(state, feed, feed.pulled, move ? move.value : values[i], marks?.[i], timeout, at, transfer);
    feed.onQueued?.(task);
    if (maxAttempts) Object.assign(task, { maxAttempts });
    if (delay) {
      feed.delayed ??= new Set();
      feed.delayed.add(task);
      feed.waitingRetry.add(task);
      commands.push({ type: 'delay', task, afterMs: delay });
    } else feed.queue.push(task);
    feed.pulled++;
    if (cancellable) feed.families.add(task);
  }
}

/**
 * Queues child tasks. Their parent stays in flight until they are queued, so the feed cannot be over. Children were not
 * pulled, so they share their parent's index. Those of a call also have its limits.
 */
export function addChildren(
  state: PlanState,
  parent: Task,
  values: readonly unknown[],
  marks: readonly KeyAndPriority[] | undefined,
  at: number,
  commands: Command[],
): void {
  const feed = changeFeed(state, parent.feed);
  if (!feed) return;
  const { index, maxAttempts } = parent;
  const { timeout } = feed.maxUnsettled === 0 ? parent : feed;
  const cancellable = feed.families.has(index);
  const tasks: Task[] = [];
  for (let i = 0; i < values.length; i++) {
    const task = newTask(state, feed, index, values[i], marks?.[i], timeout, at);
    if (maxAttempts) Object.assign(task, { maxAttempts });
    feed.queue.push(task);
    feed.enqueued++;
    tasks.push(task);
    if (cancellable) feed.families.add(task);
  }
  commands.push({ type: 'enqueued', feed: feed.id, parent, tasks });
}

/** Delivers the outcomes of tasks that an earlier run has solved. They count as pulled, and never wait. */
export function addRestored(state: PlanState, event: PlanEvent & { type: 'restored' }, commands: Command[]): void {
  const feed = changeFeed(state, event.feed);
  if (!feed?.sourceOpen) return;
  const { values, results, times, history } = event.tasks;
  const tasks = values.map((value) => {
    const task = newTask(state, feed, feed.pulled, value, undefined, undefined, event.at);
    feed.onQueued?.(task);
    feed.queue.skip?.(task);
    feed.pulled++;
    return task;
  });
  advanceHead(feed, tasks);
  const task = tasks[0] as OwnTask;
  const from = { feed: feed.id, worker: 0 };
  if (history) {
    task.attempts = history.length;
    task.history = [...history];
    feed.failed++;
    commands.push({ type: 'fail', feed: feed.id, task, last: history.at(-1) as FailedAttempt });
    return;
  }
  feed.done += tasks.length;
  if (feed.order && task.seq > feed.order.head) {
    feed.order.restored ??= new ArrayQueue();
    feed.order.restored.push({ seq: task.seq, count: results.length });
  } else feed.unconsumed += results.length;
  if (results.length === tasks.length) commands.push({ type: 'deliver', ...from, tasks, values: results, times });
  else commands.push({ type: 'parts', ...from, task, values: results }, { type: 'ended', feed: feed.id, task });
}

/**
 * Stops requesting tasks. Tasks that the source has delivered may still be on their way, so the source counts as open
 * until `source-ended` arrives.
 */
export function drainFeed(state: PlanState, event: PlanEvent & { type: 'feed-drained' }, commands: Command[]): void {
  const { feed: id, makesRoom } = event;
  const feed = changeFeed(state, id);
  if (feed && makesRoom) feed.resultCapacity += unsettled(feed);
  if (!feed?.sourceOpen || feed.draining) return;
  feed.draining = true;
  commands.push({ type: 'close-source', feed: id });
}

export function endSource(state: PlanState, id: StreamId): void {
  const feed = changeFeed(state, id);
  if (!feed) return;
  feed.sourceOpen = false;
  feed.credits = 0;
}

const NO_MARK: Marks = { key: NO_KEY, priority: 0, timeout: undefined, transfer: undefined };

/** Creates a task. The caller must count it afterwards, because the number of earlier tasks gives its `seq`. */
function newTask(
  state: PlanState,
  feed: Feed,
  index: number,
  value: unknown,
  { key, priority, timeout: ownTimeout, transfer }: Marks = NO_MARK,
  timeout: number | undefined,
  at: number,
  transferOfCall?: TransferList,
): Task {
  const wish = transfer ?? transferOfCall;
  const task: Task = {
    id: state.nextTask++,
    feed: feed.id,
    index,
    seq: feed.pulled + feed.enqueued,
    value,
    key,
    priority,
    timeout: ownTimeout ?? timeout,
    moved: wish && state.canMove ? toMove(wish) : undefined,
    queuedAt: at,
    leasedAt: 0,
    worker: -1,
    lease: -1,
    place: -1,
    attempts: 0,
    losses: 0,
    suspect: false,
    history: undefined,
    several: undefined,
  };
  if (task.moved) feed.movingTasks = (feed.movingTasks ?? new Set()).add(task);
  return task;
}
