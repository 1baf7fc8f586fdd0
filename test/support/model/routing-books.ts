import { byRank } from '../../../src/addons/keys/entry.js';
import type { KeyPolicy } from '../../../src/addons/keys/key-policy.js';
import type { Marks, Task } from '../../../src/base/contract/task.js';
import type { Routing } from '../../../src/base/contract/task-queue.js';
import { NO_KEY } from '../../../src/base/task-marks.js';
import type { Command } from '../../../src/dispatch/plan/model/events-and-commands.js';
import type { Feed, PlanState } from '../../../src/dispatch/plan/model/plan-state.js';
import { resultRoom } from '../../../src/dispatch/plan/model/result-room.js';
import { must } from './broken.js';
import { entriesOf, tasksIn, tasksOf } from './copy-plan.js';
import { keysOf } from './policies.js';
import type { TaskScript, WorldScript } from './script.js';

export const marksOf = (tasks: readonly TaskScript[]): Marks[] =>
  tasks.map(({ marks }) => ({ key: NO_KEY, priority: 0, ...marks }));

const scriptOf = ({ value }: Task): TaskScript => value as TaskScript;
const idOf = (task: Task): string | undefined => scriptOf(task).marks?.id;

interface HandOut extends Pick<Task, 'id' | 'feed' | 'key' | 'worker' | 'lease'> {
  readonly at: number;
}

/** Checks what `perKey`, `affinity` and `id` promise. It counts from the commands, apart from the queue. */
export class RoutingBooks {
  /** What has happened at least once, so that a test can tell that it has proved something. */
  readonly seen: Set<string> = new Set();
  private readonly script: WorldScript;
  private readonly handOuts: HandOut[] = [];
  private readonly begun = new Set<number>();
  /** By task: the result or the error that it must get from a duplicate. */
  private readonly owed = new Map<number, unknown>();

  constructor(script: WorldScript) {
    this.script = script;
  }

  /** Checks the commands of a plan, and the state after it. Returns the commands without the outcomes of duplicates. */
  enter(state: PlanState, commands: readonly Command[]): Command[] {
    const open = tasksOf(state);
    const present = [...open, ...commands.flatMap((command) => outcomesOf(command).map(([task]) => task))];
    const executed = commands.filter((command) => outcomesOf(command).every((each) => this.settle(present, ...each)));
    for (const command of commands) {
      if (command.type !== 'lease') continue;
      for (const [i, task] of command.tasks.entries())
        this.handOut(state, open, task, command.worker, command.first + i);
    }
    for (const feed of state.feeds.values()) this.checkQueue(state, open, feed);
    must(open.length > 0 || keysOf(state)?.duplicates.size === 0, 'ids that are done take no memory', () => state.now);
    return executed;
  }

  /** The part of the state of routing on which the future depends. */
  keyOf(plan: PlanState): string {
    const { feeds, workers, now } = plan;
    const { history, queues, duplicates } = keysOf(plan) as KeyPolicy;
    const recent = [...workers.keys()].sort((a, b) => history.turnOf(a) - history.turnOf(b));
    let key = `${recent.map((id) => `${id}${history.latestOf(id)}`)}${[...Reflect.get(history, 'owners')].sort()}`;
    for (const { id, spared } of Reflect.get(duplicates, 'byId').values()) if (spared) key += `s${id}`;
    for (const { id } of feeds.values()) {
      const routed = queues.get(id);
      if (!routed) continue;
      const { rate } = this.rulesOf(id) as Routing;
      for (const each of this.handOuts) {
        if (rate && each.feed === id && each.at + rate.perMs > now) key += `r${String(each.key)}${now - each.at}`;
      }
      key += `/${routed.returned},${routed.ready}`;
      for (const { task, state, holdsKey, passedAt } of entriesOf(routed).sort((a, b) => (byRank(a, b) ? -1 : 1))) {
        key += `${scriptOf(task).name}${state}${holdsKey}${now - task.queuedAt},${now - (passedAt ?? Number.NaN)}`;
        key += String(this.owed.get(task.id));
      }
    }
    return key;
  }

  /** Returns the tasks with an id that has not been handed out, and has no outcome. */
  unbegun(open: readonly Task[]): number[] {
    return open
      .filter((task) => idOf(task) && !this.begun.has(task.id) && !this.isDuplicate(open, task))
      .map(({ id }) => id);
  }

  /** Records that a task and its duplicates must get an outcome from elsewhere. */
  owe(open: readonly Task[], task: Task, outcome: unknown): void {
    for (const { id } of [task, ...duplicatesOf(open, task)]) this.owed.set(id, outcome);
  }

  private rulesOf(feed: number): Routing | undefined {
    return this.script.feeds[feed - 1]?.routing;
  }

  /** Returns whether the task was executed itself. */
  private settle(present: readonly Task[], task: Task, outcome: unknown): boolean {
    if (this.rulesOf(task.feed) && !this.begun.has(task.id)) {
      must(this.owed.get(task.id) === outcome, 'a duplicate gets the outcome of its leader', () => [task.id, outcome]);
      this.seen.add(outcome instanceof Error ? 'shared error' : 'shared result');
      return false;
    }
    const others = present.filter((each) => !scriptOf(task).children.includes(scriptOf(each)));
    for (const { id } of duplicatesOf(others, task)) if (!this.owed.has(id)) this.owed.set(id, outcome);
    return true;
  }

  private handOut(state: PlanState, open: readonly Task[], task: Task, worker: number, lease: number): void {
    const { id, feed, key } = task;
    const isFirst = !this.begun.has(id);
    this.begun.add(id);
    const rules = this.rulesOf(feed);
    if (!rules) return;
    this.handOuts.push({ id, feed, key, worker, lease, at: state.now });
    must(!this.isDuplicate(open, task), 'an id is executed once at a time', () => id);
    const { places, starts } = this.roomOf(state, open, task);
    must(places >= 0, 'no more tasks of a key run than its concurrency allows', () => id);
    must(starts >= 0, 'no more attempts of a key begin than its rate allows', () => id);
    const ledger = state.workers.get(worker);
    const before = ledger?.openLeases.slice(0, lease - ledger.firstOpenLease).filter(Boolean) ?? [];
    must(!rules.rate || before.length < state.concurrency, 'what counts against a rate begins at once', () => id);
    const overtaken = open.filter((each) => hasKeyOf(task, each) && each.id < id && !this.begun.has(each.id));
    must(!isFirst || overtaken.every(idOf), 'the tasks of a key are handed out in order', () => id);
  }

  private isDuplicate(open: readonly Task[], task: Task): boolean {
    return this.owed.has(task.id) || duplicatesOf(open, task).some(({ id }) => this.begun.has(id));
  }

  /** Returns what is left of the limits of a task's key. An attempt counts until its worker has answered. */
  private roomOf({ workers, now }: PlanState, open: readonly Task[], task: Task): { places: number; starts: number } {
    const { concurrency, rate = { limit: 1, perMs: 0 } } = this.rulesOf(task.feed) as Routing;
    const attempts = this.handOuts.filter((each) => hasKeyOf(task, each));
    const holding = attempts.filter(
      ({ id, worker, lease }) => open.some((each) => each.id === id) || workers.get(worker)?.abandoned.has(lease),
    );
    return {
      places: concurrency - new Set(holding.map(({ id }) => id)).size,
      starts: rate.limit - attempts.filter(({ at }) => at + rate.perMs > now).length,
    };
  }

  private checkQueue(state: PlanState, open: readonly Task[], feed: Feed): void {
    const { id, lockedKeys } = feed;
    const routed = keysOf(state)?.queues.get(id);
    if (!routed) return;
    const { rate, patience } = this.rulesOf(id) as Routing;
    const { waiting } = tasksIn(routed);
    const holders = new Set([...open.filter((task) => task.feed === id), ...lockedKeys.keys()]);
    must(
      waiting.length === routed.size && entriesOf(routed).length === holders.size,
      'the queue knows its tasks',
      () => id,
    );
    const keys = new Set([...holders].map(({ key }) => key));
    must(
      !!rate || Reflect.get(routed, 'limits').lines.size <= keys.size,
      'keys that are done take no memory',
      () => id,
    );
    if (routed.ready > 0) return;
    if (keysOf(state)?.passing.has(id)) {
      const dueAt = (routed.peek(resultRoom(feed))?.queuedAt ?? state.now) + patience;
      const isWoken = state.wakeAt !== undefined && (state.wakeAt <= dueAt || state.rateLimiter !== undefined);
      must(dueAt > state.now && isWoken, 'a task waits for its worker only with patience', () => id);
      this.seen.add('patience');
      return;
    }
    for (const task of waiting) {
      if (feed.rests?.keys.has(task.key)) continue;
      if (waiting.some((each) => (each === task || hasKeyOf(task, each)) && idOf(each))) continue;
      const { places, starts } = this.roomOf(state, open, task);
      const isFull = places === 0 && !this.begun.has(task.id);
      must(isFull || (starts === 0 && state.wakeAt !== undefined), 'only a limit holds a task back', () => task.id);
      this.seen.add(isFull ? 'concurrency' : 'rate');
    }
  }
}

const hasKeyOf = ({ feed, key }: Task, other: Pick<Task, 'feed' | 'key'>): boolean =>
  key !== NO_KEY && other.key === key && other.feed === feed;

const duplicatesOf = (tasks: readonly Task[], task: Task): Task[] =>
  tasks.filter((each) => each !== task && idOf(task) !== undefined && idOf(each) === idOf(task));

function outcomesOf(command: Command): [Task, unknown][] {
  if (command.type === 'fail') return [[command.task, command.last.error]];
  return command.type === 'deliver' ? command.tasks.map((task, i) => [task, command.values[i]]) : [];
}
