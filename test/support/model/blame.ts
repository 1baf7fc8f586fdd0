import { ABANDONED, type PlanState } from '../../../src/dispatch/plan/model/plan-state.js';
import type { Books } from './books.js';
import { must } from './broken.js';
import { tasksOf } from './copy-plan.js';

/** A task held by a worker that is about to be lost, and what the loss should cost it. */
interface Expected {
  readonly task: number;
  readonly attempts: number;
  readonly losses: number;
  readonly suspect: boolean;
  readonly last: boolean;
}

/**
 * Returns what a loss should cost each task that the worker holds. A running task loses an attempt, a waiting task
 * nothing. If it is unknown what was running, every task becomes suspect, and only a task that was alone in the worker
 * loses an attempt. If the worker was ended by force, no task does. A task that has moved something fails in any case.
 */
export function blameFor(
  state: PlanState,
  worker: number,
  running: readonly number[] | undefined,
  forced: boolean,
): Expected[] {
  const ledger = state.workers.get(worker);
  const expected: Expected[] = [];
  ledger?.openLeases.forEach((entry, at) => {
    if (entry === undefined || entry === ABANDONED) return;
    const lease = ledger.firstOpenLease + at;
    const isBlamed = !forced && (running ? running.includes(lease) : ledger.unanswered === 1);
    const isMoved = entry.moved !== undefined;
    const pays = isBlamed || isMoved;
    const attempts = entry.attempts + Number(pays);
    const losses = entry.losses + Number(pays);
    const maxAttempts = state.feeds.get(entry.feed)?.maxAttempts ?? 0;
    const suspect = entry.suspect || pays || (running === undefined && !forced);
    expected.push({ task: entry.id, attempts, losses, suspect, last: isMoved || (pays && losses >= maxAttempts) });
  });
  return expected;
}

/** Checks that a loss has cost each task what it should, and had no other effect. */
export function checkBlame(state: PlanState, books: Books, expected: readonly Expected[]): void {
  const tasks = new Map(tasksOf(state).map((task) => [task.id, task]));
  for (const { task: id, attempts, losses, suspect, last } of expected) {
    const task = tasks.get(id);
    const facts = () => ({
      id,
      expected: { attempts, losses, suspect, last },
      is: task && { ...task, value: undefined, history: undefined },
    });
    must((books.fates[id] === 'failed') === last, 'a task fails with its last attempt, and not before', facts);
    // In an ordered stream, a failure releases later results, and the consumer may cancel the stream on receiving them.
    if (books.fates[id] === 'cancelled') continue;
    must(
      last || (task?.attempts === attempts && task.losses === losses && task.suspect === suspect),
      'a loss costs what was running an attempt',
      facts,
    );
  }
}
