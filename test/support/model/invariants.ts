import type { Task } from '../../../src/base/contract/task.js';
import { WorkerLostError } from '../../../src/base/errors/error-classes.js';
import { NO_KEY } from '../../../src/base/task-marks.js';
import { isHead } from '../../../src/dispatch/plan/model/advance-ordered-head.js';
import {
  ABANDONED,
  type Feed,
  type PlanState,
  type WorkerLedger,
} from '../../../src/dispatch/plan/model/plan-state.js';
import { resultRoomBehindHead } from '../../../src/dispatch/plan/model/result-room.js';
import { nextReadyTask } from '../../../src/dispatch/plan/rules/ready-tasks.js';
import { must } from './broken.js';
import { tasksIn, tasksOf } from './copy-plan.js';

/** Checks everything that must hold of the ledger after every event. */
export function checkPlan(state: PlanState): void {
  const held = new Map<number, number>();
  for (const worker of state.workers.values()) checkWorker(worker, held);
  for (const feed of state.feeds.values()) {
    checkCounts(feed);
    checkOrder(feed);
    for (const task of tasksOfFeed(feed)) checkAttempts(task);
    checkBounds(feed);
    checkCredit(state, feed);
    checkHeld(state, feed);
    checkAccount(feed);
    checkRests(state, feed);
    must((held.get(feed.id) ?? 0) === feed.inFlight, 'the ledger agrees with the counts', () => ({
      feed: feed.id,
      held: held.get(feed.id) ?? 0,
      inFlight: feed.inFlight,
    }));
    held.delete(feed.id);
    const unsettled = feed.queue.size + feed.inFlight + feed.waitingRetry.size;
    must(feed.sourceOpen || unsettled > 0, 'a feed is over once nothing of it is left', () => feed.id);
  }
  must(held.size === 0, 'no lease of a feed that is over is open', () => [...held]);
  if (state.gates.length === 0) checkLiveness(state);
  checkPast(state);
}

function checkWorker(worker: WorkerLedger, held: Map<number, number>): void {
  const { openLeases, firstOpenLease, nextLease, unanswered, runsSuspect, abandoned } = worker;
  let answers = 0;
  let suspects = 0;
  for (const entry of openLeases) {
    if (entry === undefined) continue;
    answers++;
    if (entry === ABANDONED) continue;
    checkAttempts(entry);
    held.set(entry.feed, (held.get(entry.feed) ?? 0) + 1);
    if (entry.suspect) suspects++;
  }
  must(answers === unanswered, 'unanswered leases are counted', () => ({ worker: worker.id, answers, unanswered }));
  const given = openLeases.flatMap((entry, at) => (entry === ABANDONED ? [firstOpenLease + at] : []));
  must(
    given.length === abandoned.size && given.every((lease) => abandoned.has(lease)),
    'what was abandoned has its terms until it is answered',
    () => ({ worker: worker.id, given, abandoned: [...abandoned.keys()] }),
  );
  must(firstOpenLease + openLeases.length === nextLease, 'leases are numbered without gaps', () => ({
    worker: worker.id,
    base: firstOpenLease,
    next: nextLease,
  }));
  must(openLeases.length === 0 || openLeases[0] !== undefined, 'answered leases are let go', () => ({
    worker: worker.id,
    open: openLeases,
  }));
  must(suspects === 0 || (unanswered === 1 && runsSuspect), 'a suspect runs alone', () => ({
    worker: worker.id,
    unanswered,
  }));
  must(!runsSuspect || unanswered === 1, 'a worker is set apart only while it has a suspect', () => ({
    worker: worker.id,
  }));
}

const tasksOfFeed = ({ queue, waitingRetry }: Feed): Task[] => {
  const { lane, waiting } = tasksIn(queue);
  return [...lane, ...waiting, ...waitingRetry];
};

function checkAttempts({ id, attempts, losses, history = [] }: Task): void {
  const lost = history.filter(({ error }) => error instanceof WorkerLostError).length;
  must(
    attempts === history.length && losses === lost,
    'attempts are errors, time-outs and losses, and all are remembered',
    () => ({ id, attempts, losses, remembered: history.length, lost }),
  );
}

function checkOrder({ id, queue }: Feed): void {
  const { lane, waiting } = tasksIn(queue);
  const facts = () => ({ feed: id, lane: lane.map((task) => task.id), waiting: waiting.map((task) => task.id) });
  const holds = isInOrder(lane) && isInOrder(waiting);
  must(holds, 'tasks wait in pull order, what was put back before the others', facts);
}

function isInOrder(tasks: readonly Task[]): boolean {
  let before = -1;
  for (const { id } of tasks) {
    if (id <= before) return false;
    before = id;
  }
  return true;
}

function checkCounts(feed: Feed): void {
  const { pulled, enqueued, queue, inFlight, waitingRetry, done, failed, cancelled } = feed;
  const counts = [
    pulled,
    enqueued,
    queue.size,
    inFlight,
    waitingRetry.size,
    done,
    failed,
    cancelled,
    feed.unconsumed,
    feed.retried,
  ];
  must(
    counts.every((count) => Number.isInteger(count) && count >= 0),
    'counts are whole and not negative',
    () => counts,
  );
  must(
    pulled + enqueued === queue.size + inFlight + waitingRetry.size + done + failed + cancelled,
    'conservation',
    () => counts,
  );
}

function checkAccount({ id, inFlight, chargedMs, estimatedInFlightMs, unmeasuredInFlight }: Feed): void {
  const facts = () => ({
    feed: id,
    inFlight,
    usedMs: chargedMs,
    expectedMs: estimatedInFlightMs,
    firsts: unmeasuredInFlight,
  });
  must(
    Number.isFinite(chargedMs) && (estimatedInFlightMs > 0 || inFlight === 0),
    'what is in hand is on account',
    facts,
  );
  must(estimatedInFlightMs === 0 || inFlight > 0, 'nothing is on account but what is in hand', facts);
  must(unmeasuredInFlight >= 0 && unmeasuredInFlight <= inFlight, 'first tasks are in hand', facts);
}

function checkBounds(feed: Feed): void {
  const {
    credits,
    maxUnsettled,
    sourceOpen,
    resultCapacity,
    inFlight,
    waitingRetry,
    unconsumed,
    pulled,
    enqueued,
    draining,
  } = feed;
  const unsettled = feed.queue.size + inFlight + waitingRetry.size;
  const settled = pulled + enqueued - unsettled;
  const facts = () => ({ feed: feed.id, credits, maxUnsettled, pulled, enqueued, settled, sourceOpen });
  must(Number.isInteger(credits) && credits >= 0, 'credits are not negative', facts);
  must(sourceOpen || credits === 0, 'a closed source has no credit', facts);
  must(pulled + credits - settled <= maxUnsettled, 'pulled − settled ≤ maxUnsettled, with every credit used', facts);
  // Children take no credit, so they may exceed the window. Without children, both bounds are the same.
  must(
    !sourceOpen || draining || credits + unsettled + feed.untold >= maxUnsettled,
    'every credit that there is room for is given',
    facts,
  );
  must(enqueued > 0 || credits + unsettled <= maxUnsettled, 'credits ≤ maxUnsettled − unsettled', facts);
  const places = inFlight + feed.outstandingResultCredit + unconsumed + keptPlaces(feed);
  // A world has no spare workers, so a task may have had to exceed the capacity.
  must(
    places <= resultCapacity || !!feed.order?.extraCapacityUntil,
    'results have room before they exist, and keep it',
    () => ({
      feed: feed.id,
      inFlight,
      waitingRetry: waitingRetry.size,
      unconsumed,
      resultCapacity,
    }),
  );
}

/** Places reserved for the results of tasks that will run again. Multi-result tasks reserve none: they may have filled theirs. */
const keptPlaces = ({ isMultiResult, waitingRetry, queue }: Feed): number =>
  isMultiResult ? 0 : waitingRetry.size + queue.returned;

const freePlaces = (feed: Feed): number =>
  feed.resultCapacity +
  (feed.order?.extraCapacity ?? 0) -
  feed.inFlight -
  feed.outstandingResultCredit -
  feed.unconsumed -
  keptPlaces(feed);

/** Checks that tasks may send exactly as many results as the ledger has promised room for, and that no task waits for credit while there is room. */
function checkCredit(state: PlanState, feed: Feed): void {
  let promised = 0;
  for (const { openLeases } of state.workers.values()) {
    for (const task of openLeases) {
      if (typeof task !== 'object' || task.feed !== feed.id) continue;
      promised += feed.isMultiResult && task.several ? task.several.allowed - task.several.received : 1;
    }
  }
  const facts = () => ({
    feed: feed.id,
    promised,
    inFlight: feed.inFlight,
    extra: feed.outstandingResultCredit,
    room: freePlaces(feed),
  });
  must(promised === feed.inFlight + feed.outstandingResultCredit, 'what may still be sent is counted', facts);
  for (const task of feed.emittingTasks) {
    const waits = task.several?.allowed === task.several?.received;
    const room = feed.order && !isHead(feed, task) ? resultRoomBehindHead(feed) : freePlaces(feed);
    must(!waits || room <= 0, 'no task waits for credit while there is room', facts);
  }
  const { order } = feed;
  const open = tasksOf(state).filter((task) => task.feed === feed.id);
  const first = Math.min(feed.pulled + feed.enqueued, ...open.map(({ seq }) => seq));
  must(!order || order.head === first, 'the head is the first that has no outcome', () => [order?.head, first]);
}

/** Checks that a rest ends in time, if a task may wait for that. */
function checkRests({ wakeAt = Number.POSITIVE_INFINITY, now }: PlanState, feed: Feed): void {
  const waiting = feed.queue.size + feed.waitingRetry.size;
  for (const until of feed.rests?.keys.values() ?? [])
    must(until > now && (waiting === 0 || wakeAt <= until), 'the pool is woken when a rest ends', () => [
      until,
      wakeAt,
    ]);
}

/** Checks that only tasks with a key hold one, and only while a worker is still giving the task up. */
function checkHeld({ workers }: PlanState, feed: Feed): void {
  for (const [task, { worker, lease }] of feed.lockedKeys) {
    const facts = () => ({ feed: feed.id, task: task.id, worker, lease });
    must(task.key !== NO_KEY, 'only a task with a key holds one', facts);
    must(workers.get(worker)?.abandoned.has(lease) === true, 'a key is held by what is being given up', facts);
  }
}

/** Checks that no task waits while a worker could begin it at once, except tasks that are held back for a larger batch. */
function checkLiveness(state: PlanState): void {
  const waiting = [...state.feeds.values()].filter((feed) => {
    if (feed.queue.ready === 0) return false;
    if (feed.isCoalescing) return waitsInVain(state, feed);
    return nextReadyTask(feed, Math.max(0, freePlaces(feed))) !== undefined;
  });
  const isHeldUp =
    waiting.length > 0 && !state.paused && (state.rateLimiter?.count ?? 0) >= (state.rateLimiter?.limit ?? 0);
  // Tasks that were sent ahead before the rate was set may still be taken back, which needs a wake-up of its own.
  const maySteal = !isHeldUp && [...state.workers.values()].some(({ unanswered }) => unanswered > state.concurrency);
  must(
    !state.rateLimiter ||
      maySteal ||
      state.avoiding.size > 0 ||
      state.queueTimers.least !== undefined ||
      state.restingFeeds.size > 0 ||
      (state.wakeAt !== undefined) === isHeldUp ||
      [...state.feeds.values()].some((feed) => feed.isCoalescing),
    'the pool is woken when it may hand out again, if somebody waits for that',
    () => ({ wakeAt: state.wakeAt, pace: state.rateLimiter, waiting: waiting.length }),
  );
  must(
    state.avoiding.size === 0 || state.wakeAt !== undefined,
    'a retry that waits for another worker is looked at again',
    () => [...state.avoiding.keys()],
  );
  if (waiting.length === 0 || state.paused || (state.rateLimiter && isHeldUp)) return;
  const suspects = waiting.some((feed) =>
    [1, freePlaces(feed)].some((room) => feed.queue.peek(Math.max(0, room))?.suspect),
  );
  for (const { id, accepting, runsSuspect, unanswered } of state.workers.values()) {
    // A suspect task needs an empty worker, and a worker that could become empty for it accepts no more tasks.
    const couldBegin = accepting && !runsSuspect && unanswered < (suspects ? 1 : state.concurrency);
    must(!couldBegin, 'no task waits while a worker could begin it', () => ({
      worker: id,
      unanswered,
      feeds: waiting.map((feed) => ({ id: feed.id, queued: feed.queue.size })),
    }));
  }
}

/** Whether tasks are held back for no reason. Valid reasons are a source that is being asked, and answers still to come; the pool then checks again if they are late. */
function waitsInVain({ wakeAt }: PlanState, { pendingPulls, inFlight, credits, sourceOpen, draining }: Feed): boolean {
  return pendingPulls === 0 && (wakeAt === undefined || inFlight === 0 || credits > 0 || !sourceOpen || draining);
}

function checkPast({ closedFeedCounts }: PlanState): void {
  must(
    closedFeedCounts.pulled + closedFeedCounts.enqueued ===
      closedFeedCounts.done + closedFeedCounts.failed + closedFeedCounts.cancelled,
    'conservation of feeds that are over',
    () => closedFeedCounts,
  );
}
