import type { PlanNote } from './model/events-and-commands.js';
import type { OwnTask } from './model/own-task.js';
import type { PlanState } from './model/plan-state.js';
import { confirmSent } from './model/rate-limiter.js';
import { recordSendTime } from './model/task-cost.js';
import { Control } from './policies/control.js';
import type { PolicyNote } from './policies/policy.js';

/** Enters a note into the state. Each batch has some, so a round of `plan` for each would cost too much. */
export function record(state: PlanState, note: PlanNote | PolicyNote): void {
  switch (note.type) {
    case 'sending': {
      const { tasks } = note;
      for (let at = 0; at < tasks.length; at++) (tasks[at] as OwnTask).leasedAt = note.at;
      return;
    }
    case 'sent':
      recordSendTime(state, state.feeds.get(note.feed), note.copyingMs, note.count);
      if (state.rateLimiter) confirmSent(state.rateLimiter, note.at);
      if (state.control) for (const policy of state.policies) policy.sent?.(note.at);
      return;
    case 'workers-expected':
      state.expectsWorkersUntil = note.until;
      return;
    case 'policy-added':
      state.control ??= new Control(state);
      state.policies = [note.policy, ...state.policies];
      state.assigner ??= note.policy.assigner;
      return;
    case 'policy-removed':
      state.policies = state.policies.filter((each) => each !== note.policy);
      return;
    case 'consumed-at-once': {
      const feed = state.feeds.get(note.feed);
      if (feed) feed.unconsumed -= note.count;
    }
  }
}
