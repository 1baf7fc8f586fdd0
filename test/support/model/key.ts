import type { Task } from '../../../src/base/contract/task.js';
import type { PlanState } from '../../../src/dispatch/plan/model/plan-state.js';
import { ABANDONED } from '../../../src/dispatch/plan/model/plan-state.js';
import type { Books } from './books.js';
import { endsOf, tasksIn } from './copy-plan.js';
import type { TaskScript } from './script.js';
import type { Answer, Held, WorkerModel } from './worker-model.js';
import type { World } from './world.js';

const LETTERS = {
  new: 'n',
  open: 'o',
  ended: 'e',
  finished: 'f',
  closed: 'c',
  starting: 's',
  idle: 'i',
  busy: 'b',
  stopping: 't',
  stopped: 'x',
  lost: 'l',
  working: 'w',
  retiring: 'u',
  gone: 'g',
  ready: 'r',
  exited: 'q',
  wait: 'a',
  stop: 'p',
  complete: 'd',
} as const;
const letter = (word: keyof typeof LETTERS | undefined): string => (word ? LETTERS[word] : '-');
/** Being later than this makes no further difference. */
const LATE_MS = 6;
const when = (flag: boolean, sign: string): string => (flag ? sign : '');

/**
 * Two worlds with the same key have the same future. Leases are counted from the oldest open one, and tasks
 * from the oldest without an outcome, because only their order matters.
 */
export function keyOf(world: World): string {
  const { plan, books, feeds, workers, crew, timers, echo, budget } = world;
  const rank = ranks(books, plan.nextTask);
  let key = `${keyOfPlan(plan, books, rank, world.script.feeds.length > 1)}#${keyOfFates(books)}#${crew.nextWorker},${Object.values(budget).join('')},${crew.target}${letter(world.said)}`;
  key += when(world.ending, 'e') + when(crew.stopping, 's') + when(crew.closed, 'c') + when(world.finished, 'f');
  if (echo) key += `echo${echo.worker}:${echo.frame.answers.map(({ lease }) => lease).join()}`;
  for (const feed of feeds) {
    const { phase, delivered, credits, source, member, backlog, isOver, cut, cancelsLeft, taken, script } = feed;
    key += `#${letter(phase)}${letter(source)}${letter(member)}${when(isOver, 'o')}${when(cut, 'c')}${delivered},${credits},${backlog},${feed.untold},${cancelsLeft}`;
    for (const [seq, { count, isOver }] of feed.early) key += `${when(isOver, 'o')}${seq - feed.turn}x${count}`;
    if (Number.isFinite(script.cancelsAfter)) key += `,${taken}`;
  }
  for (const worker of workers) key += keyOfWorker(worker, plan.workers.get(worker.id)?.firstOpenLease ?? 0, rank);
  for (const { id, worker, failures, waiting } of crew.slots)
    key += `@${id}${worker ?? '-'},${failures}${when(waiting, 'w')}`;
  key += world.keys.keyOf(plan);
  key += when(plan.gates.length > 0, 'G');
  for (const task of timers) key += `t${rank[task]}`;
  return key;
}

/** By task: the number of older tasks without an outcome; undefined for tasks that have one. */
function ranks(books: Books, tasks: number): (number | undefined)[] {
  const rank: (number | undefined)[] = [];
  let open = 0;
  for (let id = 0; id < tasks; id++) rank.push(books.isSettled(id) ? undefined : open++);
  return rank;
}

function keyOfFates({ fates, scripts }: Books): string {
  const all: string[] = [];
  fates.forEach((fate, id) => {
    if (fate) all.push(`${scripts[id]?.name}${fate[0]}`);
  });
  return all.sort().join();
}

function keyOfPlan(state: PlanState, books: Books, rank: (number | undefined)[], isShared: boolean): string {
  const keyOfTask = ({ id, feed, attempts, losses, suspect, value, several, history }: Task): string => {
    const begun = books.begun[id] ? '' : id > (books.latest[feed] ?? -1) ? 'n' : 'v';
    const failedOn = ((attempts > losses && history) || []).map(({ workerId }) => workerId);
    return `${rank[id]}${(value as TaskScript).name}${attempts}${losses}${failedOn}${begun}${'z'.repeat(books.restsOf(id))}${when(suspect, 's')}${several ? `g${several.allowed}.${several.received}.${several.delivered}` : ''},`;
  };
  const { rateLimiter, now, wakeAt, reviewAt } = state;
  const ahead = (at: number): string => (at - now).toFixed(3);
  let key = when(state.paused, 'z');
  if (rateLimiter) key += rateLimiter.recent.map(({ at, count }) => `${ahead(at)}x${count}`).join();
  if (wakeAt !== undefined) key += `~${ahead(wakeAt)}`;
  if (reviewAt !== undefined) key += `^${ahead(reviewAt)}`;
  for (const {
    id,
    openLeases,
    runsSuspect,
    accepting,
    isTerminating,
    unanswered,
    ...worker
  } of state.workers.values()) {
    key += `|${id}${when(runsSuspect, 'a')}${when(!accepting, 'x')}${when(isTerminating, 'e')}`;
    // Beyond `LATE_MS` it does not matter how late a worker is. Nothing is expected of an idle worker.
    if (unanswered > 0) key += `b${ahead(Math.max(worker.busyUntil, now - LATE_MS))},${worker.lastTaskMs.toFixed(3)}`;
    if (unanswered > 0 && worker.notRevocableBefore === worker.nextLease) key += 'k';
    if (unanswered > 0) key += `v${Math.max(0, worker.reviewedBefore - worker.firstOpenLease)}`;
    key += `${when(worker.pendingRevocations > 0, `r${worker.pendingRevocations}`)}:`;
    for (const entry of openLeases) key += entry === undefined ? '_,' : entry === ABANDONED ? 'x,' : keyOfTask(entry);
  }
  for (const { worker, tasks } of state.avoiding.values()) key += `!${worker}:${[...tasks].map(({ id }) => rank[id])}`;
  // A single feed shares the workers with no other.
  const zero = Math.min(...[...state.feeds.values()].map(({ chargedMs }) => chargedMs), state.newFeedsChargedMs);
  const account = (ms: number): string => (ms - zero).toFixed(3);
  if (isShared && state.feeds.size > 0) key += `$${account(state.newFeedsChargedMs)},${state.serviceMs?.toFixed(4)}`;
  const byTurn = [...state.feeds.values()].sort((a, b) => a.lastServedTurn - b.lastServedTurn || a.id - b.id);
  for (const feed of byTurn) {
    if (isShared)
      key += `$${account(feed.chargedMs)},${feed.estimatedInFlightMs.toFixed(3)},${feed.unmeasuredInFlight}${when(feed.isRanked, 'l')}${when(feed.isNew, 'n')}`;
    const { lane, waiting } = tasksIn(feed.queue);
    key += `|${feed.id}${when(feed.sourceOpen, 'o')}${when(feed.draining, 'd')}${feed.credits},${feed.unconsumed},${feed.serviceMs ?? '-'},${feed.batch}:`;
    for (const task of lane) key += keyOfTask(task);
    key += '+';
    for (const task of waiting) key += keyOfTask(task);
    if (feed.order?.extraCapacity) key += `e${feed.order.extraCapacity},${feed.order.extraCapacityUntil}`;
    if (feed.isMultiResult)
      key += `g${when(feed.servedNewTaskLast, 'y')}${[...feed.emittingTasks].map(({ id }) => rank[id]).join()}`;
    for (const task of feed.waitingRetry) key += `${feed.inDoubt?.has(task) ? '?' : 'w'}${keyOfTask(task)}`;
    for (const { task, at } of feed.rests ? endsOf(feed.rests) : [])
      key += `z${(task.value as TaskScript).name}${ahead(at)}`;
  }
  return key;
}

function keyOfWorker(worker: WorkerModel, base: number, rank: (number | undefined)[]): string {
  const { id, place, member, linked, crew, inHand, overdue, retired, ending, killed } = worker;
  const { phase, stopAsked, idle, down, pending, running, outbox, up, remains } = worker;
  const keyOfHeld = (held: readonly (Held | Answer)[]): string => {
    let key = '';
    for (const each of held) {
      key += `${each.lease - base}${rank[each.task] ?? 'x'}${each.script.name}${each.attempt}${when(each.suspect, 's')}${when(each.told, 't')}${when(!!each.rests, 'z')}${each.credit}.${each.sent}.${each.skips},`;
    }
    return key;
  };
  let key = `#${id}${place}${letter(member)}${letter(phase)}${when(linked, 'l')}${when(stopAsked, 's')}${when(idle, 'i')}`;
  key += `${letter(crew)}${inHand}${when(overdue, 'o')}${when(retired, 'r')}${when(ending, 'e')}${when(killed, 'k')}`;
  if (!idle) key += `${keyOfHeld(pending)}/${keyOfHeld(running)}/${keyOfHeld(outbox)}`;
  if (remains.length > 0) key += `+${keyOfHeld(remains)}`;
  for (const frame of down) {
    if (frame.type === 'tasks') key += `>${keyOfHeld(frame.held)}`;
    else if (frame.type === 'credit') key += `>c${frame.lease - base}.${frame.until}`;
    else if (frame.type === 'abort') key += `>a${frame.leases.map((lease) => lease - base).join()}`;
    else key += frame.type === 'return' ? `>r${frame.count}` : '>';
  }
  for (const frame of up) {
    if (frame.type === 'outcomes') key += `<${keyOfHeld(frame.answers)}${when(frame.idle, 'i')}`;
    else if (frame.type === 'part') key += `<p${frame.lease - base}.${frame.from}`;
    else if (frame.type === 'returned') key += `<r${keyOfHeld(frame.held)}`;
    else if (frame.type === 'lost')
      key += `<${frame.running?.map((lease) => lease - base).join() ?? '?'}${when(frame.atStart, 's')}${when(frame.asked, 'k')}`;
    else key += `<${letter(frame.type)}`;
  }
  return key;
}
