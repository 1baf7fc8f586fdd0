import fc from 'fast-check';
import { expect } from 'vitest';
import type { LeaseId, Task, WorkerId } from '../../../src/base/contract/task.js';
import { isHead } from '../../../src/dispatch/plan/model/advance-ordered-head.js';
import type { Command } from '../../../src/dispatch/plan/model/events-and-commands.js';
import { ABANDONED } from '../../../src/dispatch/plan/model/plan-state.js';
import { resultRoom, resultRoomBehindHead } from '../../../src/dispatch/plan/model/result-room.js';
import { hasReadyFeed } from '../../../src/dispatch/plan/rules/ready-tasks.js';
import { orderedSink } from '../../../src/results/ordered-sink.js';
import type { ResultSink } from '../../../src/results/result-sink.js';
import { recordingSink } from '../results/sink-recorder.js';
import { ONE_PER_KEY, Planning } from './plan-driver.js';

interface Held {
  readonly lease: LeaseId;
  readonly task: Task;
  /** Number of its results that earlier attempts have sent. */
  readonly skips: number;
  /** Number of results of the task. It is negative for a task with a single result. */
  parts: number;
  sent: number;
  until: number;
}

export const script = fc.record({
  resultCapacity: fc.integer({ min: 1, max: 40 }),
  concurrency: fc.integer({ min: 1, max: 3 }),
  batch: fc.constantFrom(1, 3, 'auto' as const),
  tasks: fc.array(fc.integer({ min: -1, max: 60 }), { minLength: 1, maxLength: 12 }),
  moves: fc.array(fc.nat({ max: 0xffff }), { maxLength: 300 }),
});
export type Script = typeof script extends fc.Arbitrary<infer S> ? S : never;

/** A plan, workers that respect their credit, and a scripted consumer. `-1` parts mean one single result. */
export class Run {
  readonly planning: Planning;
  private readonly hands = new Map<WorkerId, Held[]>();
  private readonly concurrency: number;
  private readonly capacity: number;
  private nextWorker = 1;
  private readonly sink: ResultSink;
  /** Counts of results: reported to the plan, emitted to the consumer, and taken by it. */
  private heard = 0;
  readonly out: { readonly seq: number; readonly value: string }[] = [];
  taken = 0;
  readonly cancelled = new Set<number>();
  /** How often the head found all workers held, and got a spare one or none. */
  blocked = 0;
  private readonly hasSpares: boolean;

  constructor(
    { resultCapacity, concurrency, batch, tasks }: Script,
    order?: { readonly keys: number; readonly hasSpares: boolean },
  ) {
    const push = (task: Task, values: readonly unknown[]): number => {
      for (const value of values) this.out.push({ seq: task.seq, value: String(value) });
      return 0;
    };
    const all: ResultSink = {
      ...recordingSink(),
      deliver(_, tasks, values) {
        for (const [i, task] of tasks.entries()) push(task, [values[i]]);
        return 0;
      },
      parts: (_, task, values) => push(task, values),
    };
    this.sink = order
      ? orderedSink(all, { consumed: () => expect.unreachable('nothing is taken at once'), waiting: () => undefined })
      : all;
    this.concurrency = concurrency;
    this.capacity = resultCapacity;
    this.planning = new Planning({ concurrency, batch });
    this.hasSpares = order?.hasSpares ?? false;
    this.planning.state.canAddWorker = this.hasSpares;
    const ordered = order !== undefined;
    const queueKind = order?.keys ? { ranked: false, keyRules: ONE_PER_KEY, ordered } : undefined;
    const rerun = ordered ? 'skip' : 'repeat';
    this.planning.open(1, { queueKind, ordered, resultCapacity, rerun, maxAttempts: 1000 });
    for (let i = 0; i < 2; i++) this.boot();
    const marks = order?.keys ? tasks.map((_, i) => ({ key: i % order.keys, priority: 0 })) : undefined;
    this.hear(this.planning.apply({ type: 'pulled', feed: 1, values: tasks, marks, at: 0 }));
    this.hear(this.planning.ended(1));
  }

  get isOver(): boolean {
    return !this.planning.state.feeds.has(1);
  }

  get unconsumed(): number {
    return this.heard - this.taken;
  }

  /** The retries that wait for their time, and not for another worker. */
  private get delayed(): Task[] {
    const { feeds, avoiding } = this.planning.state;
    const lines = [...avoiding.values()];
    return [...(feeds.get(1)?.waitingRetry ?? [])].filter((task) => !lines.some(({ tasks }) => tasks.has(task)));
  }

  boot(): void {
    const id = this.nextWorker++;
    this.hands.set(id, []);
    this.hear(this.planning.ready(id));
  }

  take(count: number): void {
    const taken = Math.min(count, this.out.length - this.taken);
    if (taken === 0) return;
    this.taken += taken;
    this.hear(this.planning.apply({ type: 'consumed', feed: 1, count: taken }));
  }

  /** Lets one running task send a result or end. Returns false if none of them can. */
  work(which: number): boolean {
    const able = [...this.hands].flatMap(([id, held]) =>
      held
        .slice(0, this.concurrency)
        .filter((each) => each.sent === each.parts || each.parts < 0 || each.sent < each.until)
        .map((each) => [id, each] as const),
    );
    const chosen = able[which % Math.max(1, able.length)];
    if (!chosen) return false;
    const [id, held] = chosen;
    if (held.sent < held.parts) {
      const part = `${held.skips + held.sent}`;
      this.hear(this.planning.apply({ type: 'parts', worker: id, runs: [[held.lease, held.sent++, [part]]], at: 0 }));
    } else this.settle(id, held, false);
    return true;
  }

  fail(which: number): void {
    const running = [...this.hands].flatMap(([id, held]) =>
      held.slice(0, this.concurrency).map((each) => [id, each] as const),
    );
    const chosen = running[which % Math.max(1, running.length)];
    if (chosen) this.settle(...chosen, true);
  }

  lose(which: number): void {
    const ids = [...this.hands.keys()];
    const id = ids[which % ids.length] as WorkerId;
    const running = (this.hands.get(id) ?? []).slice(0, this.concurrency).map(({ lease }) => lease);
    this.hands.delete(id);
    this.hear(this.planning.lost(id, running));
    this.boot();
  }

  cancel(which: number): void {
    this.cancelled.add(which % 12);
    this.hear(
      this.planning.apply({ type: 'tasks-cancelled', feed: 1, indices: [which % 12], reason: 'enough', at: 0 }),
    );
  }

  retry(): void {
    const [task] = this.delayed;
    if (task) this.hear(this.planning.apply({ type: 'retries-due', tasks: [task] }));
  }

  check(): void {
    const feed = this.planning.state.feeds.get(1);
    if (!feed) return;
    let left = 0;
    const inFlight = new Set<Task>();
    for (const { openLeases } of this.planning.state.workers.values()) {
      for (const entry of openLeases) {
        if (entry === undefined || entry === ABANDONED) continue;
        inFlight.add(entry);
        left += entry.several ? entry.several.allowed - entry.several.received : 1;
      }
    }
    expect(feed.inFlight).toBe(inFlight.size);
    expect(feed.inFlight + feed.outstandingResultCredit).toBe(left);
    expect([...feed.emittingTasks].filter((task) => !inFlight.has(task))).toEqual([]);
    expect(feed.unconsumed).toBe(this.unconsumed);
    if (!this.hasSpares && feed.order?.extraCapacityUntil) this.blocked++;
    else expect(this.unconsumed + left).toBeLessThanOrEqual(this.capacity);
    for (const task of feed.emittingTasks) {
      const room = feed.order && !isHead(feed, task) ? resultRoomBehindHead(feed) : resultRoom(feed);
      const waits = task.several?.allowed === task.several?.received;
      if (waits && room > 0) throw new Error('a task waits for credit while there is room');
    }
  }

  private settle(id: WorkerId, held: Held, failed: boolean): void {
    const hand = this.hands.get(id) as Held[];
    hand.splice(hand.indexOf(held), 1);
    const error = { position: 0, error: new Error('no'), retryAfterMs: 0 };
    this.hear(
      this.planning.apply({
        type: 'answered',
        worker: id,
        leases: held.lease,
        values: ['single'],
        failures: failed ? [error] : undefined,
        ended: !failed && held.parts >= 0 ? [0] : undefined,
        children: undefined,
        ranMs: 1,
        times: undefined,
        at: 0,
      }),
    );
  }

  /** Takes back tasks that are not running, the last ones first. */
  private takeBack(worker: WorkerId, count: number): void {
    const held = this.hands.get(worker) ?? [];
    const taken = held.splice(Math.max(this.concurrency, held.length - count)).reverse();
    this.hear(this.planning.apply({ type: 'taken-back', worker, leases: taken.map(({ lease }) => lease) }));
  }

  private hear(commands: readonly Command[]): void {
    for (const command of commands) {
      if (command.type === 'lease') {
        const { worker, first, tasks, credit } = command;
        for (const [i, task] of tasks.entries()) {
          const skips = task.several?.delivered ?? 0;
          const parts = Math.max((task.value as number) < 0 ? -1 : 0, (task.value as number) - skips);
          this.hands.get(worker)?.push({ lease: first + i, task, skips, parts, sent: 0, until: credit });
        }
      } else if (command.type === 'credit') {
        const held = this.hands.get(command.worker)?.find(({ lease }) => lease === command.lease);
        if (held) held.until = Math.max(held.until, command.until);
      } else if (command.type === 'abort') {
        // The task stops at once.
        for (const held of this.hands.get(command.worker) ?? [])
          if (command.leases.includes(held.lease)) held.parts = held.sent;
      } else if (command.type === 'take-back') this.takeBack(command.worker, command.count);
      else this.give(command);
    }
  }

  private give(command: Command): void {
    const { sink } = this;
    if (command.type === 'parts') {
      this.heard += command.values.length;
      sink.parts(command.worker, command.task, command.values);
    } else if (command.type === 'deliver') {
      this.heard += command.values.length;
      sink.deliver(command.worker, command.tasks, command.values, command.times);
    } else if (command.type === 'ended') sink.ended(command.task);
    else if (command.type === 'fail') sink.fail(command.task, command.last);
    else if (command.type === 'cancel') sink.cancel(command.tasks, command.reason);
  }

  /** Makes the moves of a script, then finishes the remaining work. Checks the state after each move. */
  play(moves: readonly number[]): void {
    this.check();
    for (const move of moves) {
      const which = move >> 4;
      const kind = move & 15;
      if (kind < 9) this.work(which);
      else if (kind < 12) this.take(1 + (which % 4));
      else if (kind === 12) this.fail(which);
      else if (kind === 13) this.lose(which);
      else if (kind === 14) this.cancel(which);
      else this.retry();
      this.check();
    }
    for (let i = 0; !this.isOver; i++) {
      if (i > 10_000) throw new Error('it does not end');
      for (const task of this.delayed) this.hear(this.planning.apply({ type: 'retries-due', tasks: [task] }));
      if (this.work(i)) continue;
      const { state } = this.planning;
      if (this.out.length === this.taken && state.avoiding.size > 0) {
        state.now = state.wakeAt as number;
        this.hear(this.planning.apply({ type: 'woken' }));
        continue;
      }
      if (this.out.length === this.taken && this.hasSpares && hasReadyFeed(state)) {
        this.blocked++;
        this.boot();
        continue;
      }
      if (this.out.length === this.taken) throw new Error('everybody waits');
      this.take(1);
      this.check();
    }
  }
}
