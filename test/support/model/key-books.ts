import type { Marks, Task } from '../../../src/base/contract/task.js';
import type { KeyRules } from '../../../src/base/contract/task-queue.js';
import { NO_KEY } from '../../../src/base/task-marks.js';
import type { Command } from '../../../src/dispatch/plan/model/events-and-commands.js';
import type { Feed, PlanState } from '../../../src/dispatch/plan/model/plan-state.js';
import { byRank } from '../../../src/dispatch/queue/keyed-entry.js';
import { KeyedQueue } from '../../../src/dispatch/queue/keyed-queue.js';
import { must } from './broken.js';
import { entriesOf, tasksIn, tasksOf } from './copy-plan.js';
import type { TaskScript, WorldScript } from './script.js';

export const marksOf = (tasks: readonly TaskScript[]): Marks[] =>
  tasks.map(({ marks }) => ({ key: NO_KEY, priority: 0, ...marks }));

const scriptOf = ({ value }: Task): TaskScript => value as TaskScript;

interface HandOut extends Pick<Task, 'id' | 'feed' | 'key' | 'worker' | 'lease'> {
  readonly at: number;
}

/** Checks what `key` and `perKey` promise. It counts from the commands, apart from the queue. */
export class KeyBooks {
  /** What has happened at least once, so that a test can tell that it has proved something. */
  readonly seen: Set<string> = new Set();
  private readonly script: WorldScript;
  private readonly handOuts: HandOut[] = [];
  private readonly begun = new Set<number>();

  constructor(script: WorldScript) {
    this.script = script;
  }

  /** Checks the commands of a plan, and the state after it. */
  enter(state: PlanState, commands: readonly Command[]): void {
    const open = tasksOf(state);
    for (const command of commands) {
      if (command.type !== 'lease') continue;
      for (const [i, task] of command.tasks.entries())
        this.handOut(state, open, task, command.worker, command.first + i);
    }
    for (const feed of state.feeds.values()) this.checkQueue(state, open, feed);
  }

  /** The part of the state of keys on which the future depends. */
  keyOf(plan: PlanState): string {
    const { feeds, now } = plan;
    let key = '';
    for (const { id, queue } of feeds.values()) {
      if (!(queue instanceof KeyedQueue)) continue;
      const { rate } = this.rulesOf(id) as KeyRules;
      for (const each of this.handOuts) {
        if (rate && each.feed === id && each.at + rate.perMs > now) key += `r${String(each.key)}${now - each.at}`;
      }
      key += `/${queue.returned},${queue.ready}`;
      for (const { task, isWaiting, holdsKey } of entriesOf(queue).sort((a, b) => (byRank(a, b) ? -1 : 1))) {
        key += `${scriptOf(task).name}${isWaiting}${holdsKey}${now - task.queuedAt}`;
      }
    }
    return key;
  }

  private rulesOf(feed: number): KeyRules | undefined {
    return this.script.feeds[feed - 1]?.keyRules;
  }

  private handOut(state: PlanState, open: readonly Task[], task: Task, worker: number, lease: number): void {
    const { id, feed, key } = task;
    const isFirst = !this.begun.has(id);
    this.begun.add(id);
    const rules = this.rulesOf(feed);
    if (!rules) return;
    this.handOuts.push({ id, feed, key, worker, lease, at: state.now });
    const { places, starts } = this.roomOf(state, open, task);
    must(places >= 0, 'no more tasks of a key run than its concurrency allows', () => id);
    must(starts >= 0, 'no more attempts of a key begin than its rate allows', () => id);
    const ledger = state.workers.get(worker);
    const before = ledger?.openLeases.slice(0, lease - ledger.firstOpenLease).filter(Boolean) ?? [];
    must(!rules.rate || before.length < state.concurrency, 'what counts against a rate begins at once', () => id);
    const overtaken = open.filter((each) => hasKeyOf(task, each) && each.id < id && !this.begun.has(each.id));
    must(!isFirst || overtaken.length === 0, 'the tasks of a key are handed out in order', () => id);
  }

  /** Returns what is left of the limits of a task's key. An attempt counts until its worker has answered. */
  private roomOf({ workers, now }: PlanState, open: readonly Task[], task: Task): { places: number; starts: number } {
    const { concurrency, rate = { limit: 1, perMs: 0 } } = this.rulesOf(task.feed) as KeyRules;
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
    const { id, queue, lockedKeys } = feed;
    if (!(queue instanceof KeyedQueue)) return;
    const { rate } = this.rulesOf(id) as KeyRules;
    const { waiting } = tasksIn(queue);
    const holders = new Set([...open.filter((task) => task.feed === id), ...lockedKeys.keys()]);
    must(
      waiting.length === queue.size && entriesOf(queue).length === holders.size,
      'the queue knows its tasks',
      () => id,
    );
    const keys = new Set([...holders].map(({ key }) => key));
    must(
      !!rate || Reflect.get(queue, 'limits').groups.size <= keys.size,
      'keys that are done take no memory',
      () => id,
    );
    if (queue.ready > 0) return;
    for (const task of waiting) {
      if (feed.rests?.keys.has(task.key)) continue;
      const { places, starts } = this.roomOf(state, open, task);
      const isFull = places === 0 && !this.begun.has(task.id);
      must(isFull || (starts === 0 && state.wakeAt !== undefined), 'only a limit holds a task back', () => task.id);
      this.seen.add(isFull ? 'concurrency' : 'rate');
    }
  }
}

const hasKeyOf = ({ feed, key }: Task, other: Pick<Task, 'feed' | 'key'>): boolean =>
  key !== NO_KEY && other.key === key && other.feed === feed;
