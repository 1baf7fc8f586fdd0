import { Regroup } from '../../../src/addons/windows/waiting-windows.js';
import { queueOf } from '../../../src/addons/windows/window-lane.js';
import type { WindowPolicy } from '../../../src/addons/windows/window-policy.js';
import type { Task } from '../../../src/base/contract/task.js';
import { NO_KEY } from '../../../src/base/task-marks.js';
import type { Command } from '../../../src/dispatch/plan/model/events-and-commands.js';
import { taskOf } from '../../../src/dispatch/plan/model/leases.js';
import type { PlanState } from '../../../src/dispatch/plan/model/plan-state.js';
import { resultRoom } from '../../../src/dispatch/plan/model/result-room.js';
import type { Books } from './books.js';
import { must } from './broken.js';
import { tasksOf } from './copy-plan.js';
import { windowsOf } from './policies.js';
import { type TaskScript, task as taskScript, type WorldScript } from './script.js';
import { fails, type Held, hangs } from './worker-model.js';

const scriptOf = ({ value }: Task): TaskScript => value as TaskScript;

/** To its worker a window is one task, which hangs or throws if any of its tasks does. */
export function asWindow(members: readonly Held[]): Held {
  const script = taskScript(members.map(({ script, attempt }) => script.name + attempt).join('+'), {
    hangs: Number(members.some(hangs)),
    deaf: members.some(({ script }) => script.deaf),
    failures: Number(members.some((each) => fails(each) && !each.script.failsAlone)),
  });
  return { ...(members[0] as Held), attempt: 1, script, members };
}

/** The part of the state of windows on which the future depends. */
export function keyOfWindows(state: PlanState): string {
  const { common, held: leased } = windowsOf(state) as WindowPolicy;
  const { waiting, stalled } = common;
  let key = `W${[...stalled]}`;
  for (const window of [...waiting.all.values(), ...waiting.full]) {
    key += `[${[...window.tasks].map((task) => scriptOf(task).name)}]${window.dueAt - state.now}`;
  }
  for (const id of state.workers.keys())
    key += `/${leased.get(id)?.map((each) => `${each.leases.length}${each.isSuspect}${each.retries}`)}`;
  const groups: unknown[] = [];
  for (const task of tasksOf(state)) {
    const feed = state.feeds.get(task.feed);
    const group = feed && queueOf(feed).groups.get(task);
    key += `,${state.now - task.queuedAt}`;
    groups.push(group);
    if (group instanceof Regroup) key += `${group.isOneByOne}${group.retries}.${groups.indexOf(group)}`;
  }
  return key;
}

/** Checks what windows promise, after a plan. Returns its commands without the outcomes of duplicates. */
export function checkWindows(
  state: PlanState,
  script: WorldScript,
  books: Books,
  commands: readonly Command[],
): Command[] {
  const windows = windowsOf(state) as WindowPolicy;
  for (const command of commands) {
    if (command.type === 'lease') checkLease(state, script, command.tasks);
    else if (command.type === 'fail' && books.begun[command.task.id]) checkFailure(script, command.task);
    else if (command.type === 'abort') {
      const window = windows.jointLeases(command.worker).find(({ leases }) => leases[0] === command.leases[0]);
      const isWanted = window?.leases.some((lease) => taskOf(state.workers.get(command.worker), lease));
      must(isWanted === false, 'a window is aborted only when none of its tasks is wanted', () => command);
    }
  }
  checkLedger(state, windows);
  checkProgress(state, windows, script);
  return commands.filter((command) => {
    const task = command.type === 'fail' ? command.task : command.type === 'deliver' && command.tasks[0];
    return !task || books.begun[task.id];
  });
}

function checkLease(state: PlanState, script: WorldScript, tasks: readonly Task[]): void {
  const facts = () => tasks.map((task) => scriptOf(task).name);
  must(tasks.length <= (script.window?.size ?? 0), 'a window has at most its size', facts);
  must(new Set(tasks.map((task) => scriptOf(task).marks?.group)).size === 1, 'a window is of one group', facts);
  must(new Set(tasks.map(({ suspect }) => suspect)).size === 1, 'no task joins a suspect', facts);
  const inFlight = [...state.workers.values()].flatMap(({ openLeases }) =>
    openLeases.filter((each) => typeof each === 'object'),
  );
  for (const { feed, key, losses } of tasks) {
    const { maxAttempts = 0, routing } = script.feeds[feed - 1] ?? {};
    const mustBeAlone = losses >= 2 || (losses > 0 && losses + 1 === maxAttempts);
    must(!mustBeAlone || tasks.length === 1, 'after two losses, and for its last attempt, a task is alone', facts);
    const running = [...inFlight, ...(state.feeds.get(feed)?.lockedKeys.keys() ?? [])];
    const holders = running.filter((each) => each.feed === feed && each.key === key);
    must(
      key === NO_KEY || !routing || holders.length <= routing.concurrency,
      'keys hold within and across windows',
      facts,
    );
  }
}

function checkFailure(script: WorldScript, task: Task): void {
  const { name, failures, hangs } = scriptOf(task);
  const canBeLate = task.timeout !== undefined && (script.timeouts > 0 || script.running === 'unknown');
  must(failures + hangs + task.losses > 0 || canBeLate, 'a good task does not fail with a bad one', () => name);
}

function checkLedger(state: PlanState, windows: WindowPolicy): void {
  for (const { id, unanswered } of state.workers.values()) {
    const held = windows.jointLeases(id);
    must(held.length <= state.concurrency, 'a worker has no more windows than it can run', () => id);
    must(held.flatMap(({ leases }) => leases).length === unanswered, 'each lease is in a window', () => id);
  }
  must(
    [...windows.held.keys()].every((id) => state.workers.has(id)),
    'windows go with their worker',
    () => state.now,
  );
  let staged = 0;
  for (const feed of state.feeds.values()) {
    const { groups, size } = queueOf(feed);
    staged += queueOf(feed).staged.size;
    const open = size + feed.inFlight + feed.waitingRetry.size + feed.lockedKeys.size;
    must(groups.size <= open, 'the groups of settled tasks take no memory', () => feed.id);
  }
  const waiting = [...windows.common.waiting.all.values()].flatMap(({ tasks }) => [...tasks]);
  must(waiting.length === staged, 'each staged task is in a window', () => staged);
}

/** Checks that, while a worker is idle, a window waits only if it can still grow, and only until it is due. */
function checkProgress(state: PlanState, { common: { waiting } }: WindowPolicy, { window }: WorldScript): void {
  const feeds = [...state.feeds.values()];
  const isIdle = [...state.workers.values()].some(({ accepting, unanswered }) => accepting && unanswered === 0);
  const isHeld = state.paused || (state.rateLimiter?.count && state.wakeAt !== undefined);
  if (!isIdle || isHeld || feeds.some(({ pendingPulls }) => pendingPulls > 0)) return;
  must(waiting.full.size === 0, 'a full window does not wait', () => state.now);
  for (const feed of feeds) {
    const hasRoom = resultRoom(feed) >= feed.resultCapacity / 2;
    must(
      !hasRoom || feed.queue.ready === 0 || !feed.queue.peek(resultRoom(feed)),
      'windows fill from the queue',
      () => feed.id,
    );
    for (const { id, queuedAt } of queueOf(feed).staged.keys()) {
      const { wakeAt = Number.POSITIVE_INFINITY } = state;
      must(
        wakeAt > state.now && wakeAt <= queuedAt + (window?.withinMs ?? 0),
        'no task waits beyond withinMs',
        () => id,
      );
      must(feed.sourceOpen && feed.credits > 0, 'a window that its stream cannot fill does not wait', () => id);
    }
  }
}
