import { BEHAVIOURS, behaviourAt, STRAYS } from './behaviours.mjs';

/** Yields the given tasks and all their descendants. */
export function* everyTask(tasks) {
  for (const task of tasks) {
    yield task;
    yield* everyTask(task.children ?? []);
  }
}

/** Returns how often other tasks or a busy machine may make an attempt fail, whatever the task's own behaviours are. */
export function slackOf(plan) {
  let strays = false;
  for (const { tasks } of plan.streams)
    for (const { behaviours } of everyTask(tasks))
      strays ||= behaviours.some((behaviour) => STRAYS.includes(behaviour));
  const shares = plan.pool.concurrencyPerWorker > 1;
  // Tasks that share a thread are lost together once; after that they run alone. A busy machine may cause one timeout.
  return { lost: (shares ? 1 : 0) + (strays ? 2 : 0), late: shares ? 2 : 1, expected: shares || strays };
}

/**
 * Returns every way in which a task may end, with the number of its attempts: `done@2`, `TaskError@1` … Without slack there is exactly one.
 *
 * @param {{ lost: number, late: number }} slack how often an attempt may fail for reasons outside the task
 */
export function endsOf(task, { errors, maxCrashes, timeout }, slack) {
  if (task.uncloneable) return new Set(['TaskError@1']);
  const ends = new Set();
  const seen = new Set();
  const go = (attempt, failed, losses, lost, late) => {
    const key = `${attempt} ${failed} ${losses} ${lost} ${late}`;
    if (seen.has(key)) return;
    seen.add(key);
    const next = (error, lost2, late2) => {
      const isLoss = error === 'WorkerLostError';
      const [failed2, losses2] = isLoss ? [failed, losses + 1] : [failed + 1, losses];
      if (isLoss ? losses2 >= maxCrashes : failed2 >= errors) ends.add(`${error}@${attempt}`);
      else go(attempt + 1, failed2, losses2, lost2, late2);
    };
    const own = BEHAVIOURS[behaviourAt(task, attempt)].ends;
    if (own === undefined) ends.add(`done@${attempt}`);
    else next(own, lost, late);
    if (lost < slack.lost) next('WorkerLostError', lost + 1, late);
    if (timeout !== undefined && late < slack.late) next('TaskTimeoutError', lost, late + 1);
  };
  go(1, 0, 0, 0, 0);
  return ends;
}

export const NO_SLACK = { lost: 0, late: 0 };
