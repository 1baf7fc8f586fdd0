import type { Task } from '../../../src/base/contract/task.js';
import type { Command } from '../../../src/dispatch/plan/model/events-and-commands.js';
import { type PlanState, unsettled } from '../../../src/dispatch/plan/model/plan-state.js';
import { KeyedQueue } from '../../../src/dispatch/queue/keyed-queue.js';
import { must } from './broken.js';
import type { TaskScript } from './script.js';

export type Fate = 'done' | 'failed' | 'cancelled';

/** Records what the commands so far amount to, apart from the ledger, so that the two can be compared. Indexed by task id. */
export class Books {
  readonly fates: (Fate | undefined)[];
  readonly scripts: (TaskScript | undefined)[];
  /** Tasks that were handed out at least once. */
  readonly begun: boolean[];
  /** By feed: the task that was most recently handed out for the first time. */
  readonly latest: number[];
  /** By feed: whether it was reported as over. */
  readonly over: boolean[];
  /** By feed: attempts of settled tasks, without the last attempt of each task that failed. */
  readonly repeats: number[];
  /** Tasks whose last failure was in doubt. That attempt is not repeated, whatever their outcome. */
  private doubted: readonly number[];
  /** When each attempt was handed out, if the rate is limited. */
  readonly handOuts: number[];
  /** The rests that solvers have asked for. */
  rests: readonly (Pick<Task, 'id' | 'feed' | 'key'> & { readonly until: number })[];

  constructor(from?: Books) {
    this.fates = from ? from.fates.slice() : [];
    this.scripts = from ? from.scripts.slice() : [];
    this.begun = from ? from.begun.slice() : [];
    this.latest = from ? from.latest.slice() : [];
    this.over = from ? from.over.slice() : [];
    this.doubted = from?.doubted ?? [];
    this.repeats = from ? from.repeats.slice() : [];
    this.handOuts = from ? from.handOuts.slice() : [];
    this.rests = from ? from.rests : [];
  }

  restsOf(task: number): number {
    return this.rests.filter(({ id }) => id === task).length;
  }

  isSettled(task: number): boolean {
    return this.fates[task] !== undefined;
  }

  /** Records a command and checks that it is allowed. `state` is the ledger after the plan that produced the command. */
  enter(state: PlanState, command: Command): void {
    switch (command.type) {
      case 'lease':
        return this.lease(state, command);
      case 'deliver':
        must(
          command.tasks.length === command.values.length && command.tasks.length > 0,
          'each result has its task',
          () => command.tasks,
        );
        for (const task of command.tasks) this.settle(task, 'done', command.feed);
        return;
      case 'ended':
        return this.settle(command.task, 'done', command.feed);
      case 'fail':
        must(
          command.task.history?.at(-1) === command.last,
          'a failed task knows its last attempt',
          () => command.task.id,
        );
        must(
          command.task.history?.length === command.task.attempts,
          'a failed task knows all its attempts',
          () => command.task.id,
        );
        return this.settle(command.task, 'failed', command.feed);
      case 'cancel':
        for (const task of command.tasks) this.settle(task, 'cancelled', command.feed);
        return;
      case 'doubt':
        this.doubted = [...this.doubted, command.task.id];
        this.repeats[command.task.feed] = (this.repeats[command.task.feed] ?? 0) - 1;
        return;
      case 'postponed': {
        const { id, feed, key } = command.task;
        this.rests = [...this.rests, { id, feed, key, until: state.now + command.afterMs }];
        return;
      }
      case 'pull':
        return this.pull(state, command);
      case 'feed-over':
        must(!this.over[command.feed], 'a feed is over once', () => command.feed);
        must(!state.feeds.has(command.feed), 'a feed that is over is off the ledger', () => command.feed);
        this.over[command.feed] = true;
    }
  }

  private pull(state: PlanState, { feed: id, count }: Command & { type: 'pull' }): void {
    const feed = state.feeds.get(id);
    must(feed?.sourceOpen === true && !feed.draining && count > 0, 'only an open source is asked for tasks', () => ({
      id,
      count,
    }));
    must(
      feed.credits + unsettled(feed) + feed.untold === feed.maxUnsettled,
      'no more is asked for than there is room for',
      () => ({
        id,
        count,
      }),
    );
  }

  private lease(state: PlanState, { worker, feed, first, tasks }: Command & { type: 'lease' }): void {
    const ledger = state.workers.get(worker);
    must(ledger?.accepting === true, 'tasks go only to workers that take them', () => worker);
    must(!state.paused, 'nothing is handed out while the pool is paused', () => worker);
    must(tasks.length > 0, 'a lease is of at least one task', () => worker);
    this.keepRate(state, tasks.length);
    const ahead = ledger.openLeases
      .slice(0, first + tasks.length - ledger.firstOpenLease)
      .filter((entry) => entry !== undefined);
    const mayWait =
      !state.rateLimiter && ledger.abandoned.size === 0 && (state.canSeeRunning || tasks[0]?.timeout === undefined);
    must(
      mayWait || ahead.length <= state.concurrency,
      'nothing waits behind what was abandoned, nor with a limit that nobody could count, nor where its begin is counted',
      () => ({ worker, first, ahead: ahead.length }),
    );
    tasks.forEach((task, i) => {
      const entry = ledger.openLeases[first + i - ledger.firstOpenLease];
      must(entry === task, 'a lease is in the ledger', () => [worker, first + i]);
      must(task.feed === feed && !this.over[task.feed], 'a lease is of a feed that is on', () => task.id);
      must(!this.isSettled(task.id), 'what has its outcome is not handed out again', () => task.id);
      must(
        !task.moved || (tasks.length === 1 && ahead.length <= state.concurrency && !this.begun[task.id]),
        'a task that moves something is handed out once, alone, and to a free slot',
        () => task.id,
      );
      must(
        !this.rests.some(({ feed, key, until }) => feed === task.feed && key === task.key && until > state.now) &&
          !state.feeds.get(task.feed)?.rests?.keys.has(task.key),
        'nothing of a key or a stream is handed out while it rests',
        () => task.id,
      );
      this.scripts[task.id] = task.value as TaskScript;
      if (this.begun[task.id]) return;
      const latest = this.latest[feed] ?? -1;
      const mayOvertake = state.feeds.get(feed)?.queue instanceof KeyedQueue;
      must(mayOvertake || task.id > latest, 'first attempts are handed out in pull order', () => ({
        task: task.id,
        after: latest,
      }));
      for (let id = this.begun.length; id < task.id; id++) this.begun[id] = false;
      this.begun[task.id] = true;
      this.latest[feed] = task.id;
    });
  }

  private keepRate({ rateLimiter, now }: PlanState, count: number): void {
    if (!rateLimiter) return;
    for (let i = 0; i < count; i++) this.handOuts.push(now);
    const lately = this.handOuts.filter((at) => at + rateLimiter.perMs > now).length;
    must(lately <= rateLimiter.limit, 'no more is handed out in a time than may be', () => this.handOuts);
  }

  private settle(task: Task, fate: Fate, feed: number): void {
    must(task.feed === feed && !this.over[feed], 'an outcome comes before its feed is over', () => [task.id, fate]);
    must(!this.isSettled(task.id), 'one outcome', () => ({ task: task.id, before: this.fates[task.id], now: fate }));
    for (let id = this.fates.length; id < task.id; id++) this.fates[id] = undefined;
    this.fates[task.id] = fate;
    if (this.begun[task.id])
      this.repeats[feed] =
        (this.repeats[feed] ?? 0) + task.attempts - Number(fate === 'failed' && !this.doubted.includes(task.id));
    this.scripts[task.id] = task.value as TaskScript;
  }
}
