import { changeFeed, markWorkerChanged } from '../model/change-tracking.js';
import type { Command, PlanEvent } from '../model/events-and-commands.js';
import type { PlanState } from '../model/plan-state.js';
import { recordConsumed } from '../model/result-bytes.js';
import { newWorkerLedger } from '../model/worker-ledger.js';
import { endDoubt } from './fail-attempt.js';
import { onAnswer } from './on-answer.js';
import { cancelFeed, cancelTasks } from './on-cancel.js';
import { cancelNotStarted, cancelQueued } from './on-cancel-waiting.js';
import { addRestored, addTasks, drainFeed, endSource, openFeed, resize } from './on-feed-input.js';
import { onPartialResults } from './on-partial-results.js';
import { changeRate } from './on-rate-changed.js';
import { retryDue } from './on-retry-due.js';
import { onTasksReturned } from './on-tasks-returned.js';
import { onTimeout } from './on-timeout.js';
import { onWorkerLost } from './on-worker-lost.js';

/** Enters an event into the state. */
export function apply(state: PlanState, event: PlanEvent, commands: Command[]): void {
  switch (event.type) {
    case 'feed-opened':
      return openFeed(state, event.feed);
    case 'pulled':
      return addTasks(state, event, commands);
    case 'restored':
      return addRestored(state, event, commands);
    case 'source-ended':
      return endSource(state, event.feed);
    case 'feed-drained':
      return drainFeed(state, event, commands);
    case 'feed-cancelled':
      return cancelFeed(state, event, commands);
    case 'tasks-cancelled':
      return cancelTasks(state, event, commands);
    case 'consumed': {
      const feed = changeFeed(state, event.feed);
      if (feed) recordConsumed(feed, event.count);
      return;
    }
    case 'untold': {
      const feed = changeFeed(state, event.feed);
      if (feed) feed.untold += event.count;
      return;
    }
    case 'holds-pool': {
      const feed = changeFeed(state, event.feed);
      if (feed) feed.hasHeldPool = true;
      return;
    }
    case 'no-spare-worker':
      state.canAddWorker = false;
      return;
    case 'given-up':
      return cancelNotStarted(state, event.reason, commands);
    case 'no-workers':
      return cancelQueued(state, event, commands);
    case 'rate-changed':
      return changeRate(state, event.rate, commands);
    case 'paused':
    case 'resumed':
      state.paused = event.type === 'paused';
      return;
    case 'asked': {
      const feed = changeFeed(state, event.feed);
      if (feed) feed.pendingPulls--;
      return;
    }
    case 'woken':
      state.wakeAt = undefined;
      return;
    case 'retries-due':
      for (const task of event.tasks) retryDue(state, task);
      return;
    case 'doubt-ended':
      return endDoubt(state, event, commands);
    case 'answered':
      return onAnswer(state, event, commands);
    case 'parts':
      return onPartialResults(state, event, commands);
    case 'taken-back':
      return onTasksReturned(state, event);
    case 'resized':
      return resize(state, event.by);
    case 'timed-out':
      return onTimeout(state, event, commands);
    case 'worker-ready': {
      const worker = newWorkerLedger(event.worker, state.afterTasks);
      state.workers.set(event.worker, worker);
      return markWorkerChanged(state, worker);
    }
    case 'worker-retiring':
    case 'worker-ending': {
      const worker = state.workers.get(event.worker);
      if (!worker) return;
      markWorkerChanged(state, worker);
      worker.accepting = false;
      worker.isRetiring = true;
      worker.isTerminating ||= event.type === 'worker-ending';
      return;
    }
    case 'worker-gone':
      return onWorkerLost(state, event.worker, [], undefined, 0, commands);
    case 'worker-lost':
      return onWorkerLost(state, event.worker, event.running, event.loss, event.at, commands);
  }
}
