import { markForRanking } from './change-tracking.js';
import type { Feed, PlanState } from './plan-state.js';
import { resultsPerSlot } from './result-bytes.js';
import { solverLedger } from './solver-ledger.js';

/** Target running time in ms of a batch that cannot be taken back. */
const TARGET_NOT_REVOCABLE_MS = 2;
const MAX_BATCH = 1024;
/** Number of measured tasks that weigh as much as all tasks before them. */
const SMOOTHING_TASKS = 32;
/** To send a batch may take about this share of its target running time. Everything else waits meanwhile. */
const SEND_SHARE = 1 / 16;
/** Minimum amount of work in ms that is worth a message. */
const MIN_MESSAGE_MS = 0.1;
/**
 * Running time in ms from which a task is long: the message round trip is negligible, but waiting behind another such
 * task is not.
 */
const LONG_TASK_MS = 10;

/**
 * Updates the estimated running time of a feed's tasks from an answer, and adjusts the batch size. A thread that lost
 * its processor, or one long task, says little about other tasks. So a measurement above the estimate is weighted by
 * its number of tasks.
 */
export function recordServiceTime(state: PlanState, feed: Feed, ranMs: number, count: number): void {
  const measured = ranMs / count;
  const estimate = feed.serviceMs ?? measured;
  const share = count / (count + SMOOTHING_TASKS);
  const isSteady = state.canSeeRunning && feed.done > count;
  // A much slower answer counts in full if the feed is new or its tasks cannot be taken back: the last tasks of an
  // oversized batch would wait too long.
  const slower = isSteady || measured < estimate * 4 ? share : 1;
  // The first tasks of a solver run code that is not compiled yet, so faster answers replace theirs at once.
  const faster = isSteady && feed.done <= SMOOTHING_TASKS ? 1 : Math.max(share, 0.25);
  const weight = measured < estimate ? faster : slower;
  feed.serviceMs = estimate + (measured - estimate) * weight;
  // The average over all feeds changes more slowly, because the last answers of a feed come from its longest tasks.
  const ofSolver = solverLedger(state, feed.solver) ?? state;
  const average = ofSolver.serviceMs ?? measured;
  ofSolver.serviceMs = average + (measured - average) * (count / (count + 8 * SMOOTHING_TASKS));
  feed.batch = Math.min(maxBatch(state, feed), feed.batch * 2);
}

/**
 * Gives a new feed the estimates from other tasks of the same solver. It gets none if its tasks cannot be taken back,
 * because a wrong guess could not be corrected.
 */
export function seedEstimate(state: PlanState, feed: Feed): void {
  const { serviceMs, sendMs } = solverLedger(state, feed.solver) ?? state;
  if (!state.canSeeRunning || serviceMs === undefined) return;
  feed.serviceMs = serviceMs;
  feed.sendMs = sendMs;
  feed.batch = Math.min(maxBatch(state, feed), minTasksPerMessage(feed.serviceMs));
}

/** Returns the largest batch size that is neither long to run nor long to send, and whose results are not too large. */
export function maxBatch(state: PlanState, feed: Feed): number {
  const { serviceMs = 0, sendMs = 0 } = feed;
  const target = state.canSeeRunning ? state.targetMs : TARGET_NOT_REVOCABLE_MS;
  const fitting = Math.min(target / serviceMs, (SEND_SHARE * state.targetMs) / sendMs);
  return Math.floor(Math.min(MAX_BATCH, resultsPerSlot(feed), Math.max(1, fitting)));
}

/**
 * Updates the estimated time to send a task. Large tasks take time to copy, and a message with many tasks exceeds the
 * caches of a processor.
 */
export function recordSendTime(state: PlanState, feed: Feed | undefined, ms: number, count: number): void {
  if (!feed) return;
  const measured = ms / count;
  const { sendMs = measured } = feed;
  // A disturbance only ever makes sending slower, so a faster measurement counts in full.
  feed.sendMs = Math.min(measured, sendMs + (measured - sendMs) * 0.25);
  (solverLedger(state, feed.solver) ?? state).sendMs = feed.sendMs;
  markForRanking(state, feed);
}

/** Returns how many tasks with this running time, in ms, are worth a message. */
export const minTasksPerMessage = (serviceMs: number = MIN_MESSAGE_MS): number =>
  Math.max(1, Math.ceil(MIN_MESSAGE_MS / Math.max(serviceMs, MIN_MESSAGE_MS / MAX_BATCH)));

/** Whether tasks of the feed are short enough for others to wait behind them. */
export const isShort = (state: PlanState, feed: Feed): boolean =>
  feed.serviceMs !== undefined && feed.serviceMs < (state.canSeeRunning ? LONG_TASK_MS : TARGET_NOT_REVOCABLE_MS);
