import type { PlanNote } from './model/events-and-commands.js';
import type { OwnTask } from './model/own-task.js';
import type { PlanState } from './model/plan-state.js';
import { confirmSent } from './model/rate-limiter.js';
import { recordSendTime } from './model/task-cost.js';

/** Enters a note into the state. Each batch has some, so a round of `plan` for each would cost too much. */
export function record(state: PlanState, note: PlanNote): void {
  switch (note.type) {
    case 'sending': {
      const { tasks } = note;
      for (let at = 0; at < tasks.length; at++) (tasks[at] as OwnTask).leasedAt = note.at;
      return;
    }
    case 'sent':
      recordSendTime(state, state.feeds.get(note.feed), note.copyingMs, note.count);
      if (state.rateLimiter) confirmSent(state.rateLimiter, note.at);
      state.sendTime.at = note.at;
      return;
    case 'workers-starting':
      state.startingSince = note.isStarting ? note.at : undefined;
      return;
    case 'can-add-worker':
      state.canAddWorker = true;
      return;
    case 'gate-added':
      state.gates = [...state.gates, note.gate];
      return;
    case 'gate-removed':
      state.gates = state.gates.filter((each) => each !== note.gate);
      return;
    case 'consumed-at-once': {
      const feed = state.feeds.get(note.feed);
      if (feed) feed.unconsumed -= note.count;
    }
  }
}
