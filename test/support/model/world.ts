import type { Member } from '../../../src/base/contract/quorum.js';
import type { LeaseId, Task } from '../../../src/base/contract/task.js';
import { NO_KEY } from '../../../src/base/task-marks.js';
import { tagOf } from '../../../src/base/wire/shared-lease-state.js';
import type {
  Children,
  Command,
  FailedAnswer,
  PlanEvent,
} from '../../../src/dispatch/plan/model/events-and-commands.js';
import { taskOf } from '../../../src/dispatch/plan/model/leases.js';
import { newPlanState, type PlanState } from '../../../src/dispatch/plan/model/plan-state.js';
import { hasAbandoned, isQuiet, wantedWorkers } from '../../../src/dispatch/plan/model/running-totals.js';
import { plan } from '../../../src/dispatch/plan/plan.js';
import { record } from '../../../src/dispatch/plan/record.js';
import { hasAmpleRoom } from '../../../src/dispatch/plan/rules/batch-size.js';
import { makeQueue } from '../../../src/dispatch/queue/make-queue.js';
import { scanTimeouts, type TimeoutScanResult, timedWorkers } from '../../../src/dispatch/timeout-scan.js';
import { quorumOf } from '../../../src/quorum/quorum-members.js';
import { type RunProgress, type Verdict, verdict } from '../../../src/quorum/termination.js';
import { checkAnswers } from './answers.js';
import { blameFor, checkBlame } from './blame.js';
import { Books } from './books.js';
import { must } from './broken.js';
import { copyPlan, hasKeys, tasksOf } from './copy-plan.js';
import { CrewModel, type CrewModelEvents, type LossModel } from './crew-model.js';
import { deepCopy } from './deep-copy.js';
import { type FeedModel, feedModel } from './feed-model.js';
import { checkPlan } from './invariants.js';
import { KeyBooks, marksOf } from './key-books.js';
import type { FeedScript, TaskScript, WorldScript } from './script.js';
import { ShutGate } from './shut-gate.js';
import type { Outcomes, WorkerModel } from './worker-model.js';
import { checkVerdict } from './world-checks.js';

/** All limits and delays of a world, in ms. No clock runs, so each may be reached at any time. */
const LIMIT_MS = 10;

/** The time of a `RetryAfterError`, in ms. */
const REST_MS = 10;

/** How many mishaps of each kind may still happen. */
export type Budget = Pick<
  WorldScript,
  | 'losses'
  | 'echoes'
  | 'timeouts'
  | 'forced'
  | 'recycles'
  | 'leaves'
  | 'pauses'
  | 'moments'
  | 'newRates'
  | 'outages'
  | 'gates'
>;

/**
 * A whole pool at one moment. The real ledger, `plan`, `scanTimeouts`, `verdict` and supervision run between models of workers, sources and consumers.
 * They are wired as `create-pool.ts`, `crew.ts` and `feed-lifecycle.ts` wire the real ones. Every step is checked at once.
 */
export class World implements CrewModelEvents {
  readonly script: WorldScript;
  readonly crew: CrewModel;
  readonly budget: { -readonly [Mishap in keyof Budget]: number };
  plan: PlanState;
  books: Books;
  keys: KeyBooks;
  readonly feeds: FeedModel[];
  /** Tasks that wait for their retry. */
  timers: number[] = [];
  /** The answers that were received last. */
  echo: { readonly worker: number; readonly frame: Outcomes } | undefined;
  ending = false;
  said: Verdict = 'wait';
  finished = false;
  /** Whether tasks were taken back since this world was copied. */
  sawTakeBack = false;
  private accounts: RunProgress = { quiet: false, drained: false };
  private events: PlanEvent[] = [];
  private busy = false;
  /** Whether this world owns its ledger and books. A copy shares them until it changes them. */
  private isOwner: boolean;

  constructor(script: WorldScript, from?: World) {
    const {
      losses,
      echoes,
      timeouts,
      forced,
      recycles,
      leaves,
      pauses,
      moments,
      newRates,
      outages,
      gates,
      workers,
      atFirst,
      running,
    } = script;
    this.script = script;
    this.plan = from
      ? from.plan
      : newPlanState({ ...script, stopTimeout: LIMIT_MS, grace: LIMIT_MS, canSeeRunning: running === 'known' });
    this.books = from ? from.books : new Books();
    this.keys = from ? from.keys : new KeyBooks(script);
    this.isOwner = !from;
    this.feeds = from ? from.feeds.map((feed) => ({ ...feed })) : script.feeds.map((feed, i) => feedModel(i + 1, feed));
    this.budget = from
      ? { ...from.budget }
      : {
          losses,
          echoes,
          timeouts,
          forced,
          recycles,
          leaves,
          pauses,
          moments,
          newRates,
          outages,
          gates,
        };
    this.crew = new CrewModel({ min: atFirst, max: workers }, running === 'known', this, from?.crew);
    if (from) this.copyRest(from);
    else this.start();
  }

  copy(): World {
    this.isOwner = false;
    return new World(this.script, this);
  }

  get workers(): readonly WorkerModel[] {
    return this.crew.workers;
  }

  feed(id: number): FeedModel {
    return this.feeds[id - 1] as FeedModel;
  }

  worker(id: number): WorkerModel {
    return this.crew.worker(id);
  }

  /** Handles an event as the dispatcher does. Events that arise while commands are carried out wait until all commands are done, and are then planned together. */
  dispatch(event: PlanEvent): void {
    this.events.push(event);
    if (this.busy) return;
    this.busy = true;
    this.own();
    while (this.events.length > 0) {
      const events = this.events.splice(0);
      const checks = events.flatMap((each) => (each.type === 'answered' ? [checkAnswers(this.plan, each)] : []));
      const state = this.plan;
      const avoiding = [...state.avoiding.values()].flatMap(({ tasks }) => [...tasks]);
      const commands = plan(state, events);
      checkPlan(state);
      if (hasKeys(state)) this.keys.enter(state, commands);
      for (const check of checks) check(commands);
      for (const command of commands) {
        this.books.enter(state, command);
        // A retry that waits for another worker has no timer.
        if (command.type !== 'forget-retry' || !avoiding.includes(command.task)) this.carryOut(command);
      }
    }
    this.busy = false;
    this.crew.want(wantedWorkers(this.plan));
    this.settleUp();
  }

  open(id: number): void {
    const feed = this.feed(id);
    feed.phase = 'open';
    feed.member = 'busy';
    const { maxUnsettled, resultCapacity, maxAttempts, limit, rerun, ordered } = feed.script;
    this.own();
    const queueKind = { ranked: false, ordered, keyRules: feed.script.keyRules };
    const hasTimeouts = limit === 'limited';
    const timeout = hasTimeouts ? LIMIT_MS : undefined;
    this.dispatch({
      type: 'feed-opened',
      feed: {
        id,
        queue: makeQueue(queueKind, this.plan),
        maxUnsettled,
        resultCapacity,
        maxAttempts,
        timeout,
        hasTimeouts: hasTimeouts,
        rerun,
        ordered,
      },
    });
  }

  deliver(id: number, count: number): void {
    const feed = this.feed(id);
    const values = feed.script.tasks.slice(feed.delivered, feed.delivered + count);
    feed.delivered += count;
    feed.credits -= count;
    this.dispatch({ type: 'pulled', feed: id, values, marks: marksOf(values), cancellable: true, at: this.plan.now });
  }

  /** The source has ended. */
  end(id: number): void {
    const feed = this.feed(id);
    feed.source = 'finished';
    if (feed.cut) return;
    this.schedulerFinished(feed);
    this.dispatch({ type: 'source-ended', feed: id });
  }

  drain(id: number): void {
    const feed = this.feed(id);
    if (feed.phase === 'ended' || feed.cut) return;
    this.schedulerFinished(feed);
    this.dispatch({ type: 'feed-drained', feed: id });
  }

  cancel(id: number): void {
    const feed = this.feed(id);
    feed.cut = true;
    feed.backlog = 0;
    feed.early = new Map();
    if (feed.source === 'open') feed.source = 'closed';
    this.schedulerFinished(feed);
    this.dispatch({ type: 'feed-cancelled', feed: id, reason: 'cancelled', at: 0 });
    must(this.busy || !this.plan.feeds.has(id), 'a stream that is cancelled is over', () => id);
    if (feed.isOver && feed.phase === 'open') this.feedEnded(feed);
  }

  cancelTask(id: number, index: number): void {
    this.feed(id).cancelsLeft--;
    this.own();
    this.dispatch({ type: 'tasks-cancelled', feed: id, indices: [index], reason: 'cancelled', at: 0 });
    const left = tasksOf(this.plan).filter((task) => task.feed === id && task.index === index);
    must(left.length === 0, 'a task that is cancelled has its outcome, and so have its children', () => left);
  }

  /** Adds a gate that holds all tasks back, or removes it. */
  toggleGate(): void {
    this.own();
    const [gate] = this.plan.gates;
    record(this.plan, gate ? { type: 'gate-removed', gate } : { type: 'gate-added', gate: new ShutGate() });
    this.dispatch({ type: 'woken' });
  }

  take(id: number): void {
    const feed = this.feed(id);
    feed.backlog--;
    this.dispatch({ type: 'consumed', feed: id, count: 1 });
    if (feed.isOver && feed.backlog === 0) this.feedEnded(feed);
  }

  /** Changes the number of failures that wait for the consumer. */
  tell(id: number, count: number): void {
    this.feed(id).untold += count;
    this.dispatch({ type: 'untold', feed: id, count });
  }

  retryDue(task: number): void {
    this.own();
    this.timers = this.timers.filter((id) => id !== task);
    for (const feed of this.plan.feeds.values()) {
      for (const waiting of feed.waitingRetry) {
        if (waiting.id !== task) continue;
        if (!feed.inDoubt?.has(waiting)) return this.dispatch({ type: 'retries-due', tasks: [waiting] });
        const reason = this.feed(feed.id).script.doubt === 'cancelled' ? FAILED : undefined;
        return this.dispatch({ type: 'doubt-ended', task: waiting, reason });
      }
    }
    must(false, 'a retry that is off is forgotten', () => task);
  }

  /** Returns what the timeout scan reports for a worker if these leases have reached their limit and its other leases have just begun. */
  dueOf(id: number, leases: readonly LeaseId[]): TimeoutScanResult {
    const { now } = this.plan;
    const running = this.script.running === 'known' ? this.worker(id).running : undefined;
    const cells = running?.map(({ lease }) => ({
      tag: tagOf(lease),
      since: leases.includes(lease) ? Math.floor(now) : Math.ceil(now + LIMIT_MS),
    }));
    const workers = timedWorkers(this.plan).filter((worker) => worker.id === id);
    return scanTimeouts(workers, this.plan.grace, () => cells, now + LIMIT_MS);
  }

  /** Acts on a scan as the dispatcher does when its timer fires. */
  act({ expired, unresponsive }: TimeoutScanResult): void {
    for (const { worker, lease, task, ranMs } of expired) {
      const retryAfterMs = this.retryAfter(task);
      this.dispatch({ type: 'timed-out', worker, lease, error: TIMED_OUT, retryAfterMs, ranMs, at: 0 });
    }
    for (const { worker } of unresponsive) {
      this.dispatch({ type: 'worker-ending', worker });
      this.crew.end(this.worker(worker));
    }
  }

  ready(worker: WorkerModel): void {
    this.dispatch({ type: 'worker-ready', worker: worker.id });
  }

  answered(worker: WorkerModel, frame: Outcomes): void {
    if (this.budget.echoes > 0) this.echo = { worker: worker.id, frame };
    this.settleAnswers(worker.id, frame);
  }

  gave(worker: WorkerModel, lease: number, from: number): void {
    this.dispatch({ type: 'parts', worker: worker.id, runs: [[lease, from, ['part']]], at: this.plan.now });
  }

  returned(worker: WorkerModel, leases: readonly number[]): void {
    this.giveBack(worker.id, leases);
  }

  retiring(worker: WorkerModel): void {
    this.dispatch({ type: 'worker-retiring', worker: worker.id });
  }

  lost(worker: WorkerModel, { running, atStart, forced }: LossModel): void {
    const blame = blameFor(this.plan, worker.id, running, forced);
    const loss = { reason: 'was lost', exitCode: undefined, cause: undefined, atStart, forced };
    this.dispatch({ type: 'worker-lost', worker: worker.id, running, loss, at: 0 });
    checkBlame(this.plan, this.books, blame);
  }

  left(worker: WorkerModel): void {
    this.dispatch({ type: 'worker-gone', worker: worker.id });
  }

  /** Delivers the last answers a second time. */
  hearAgain(): void {
    if (!this.echo) return;
    const { worker: id, frame } = this.echo;
    const worker = this.workers.find((each) => each.id === id && each.linked);
    if (worker) this.crew.answered(worker, frame);
    else this.settleAnswers(id, frame);
  }

  close(): void {
    this.beginEnd();
    this.dispatch({ type: 'resumed' });
  }

  /** Advances the time. Whatever waits for a point in time may be late afterwards. */
  pass(ms: number): void {
    this.own();
    this.plan.now += ms;
  }

  /** Updates the verdict, as `termination` does on every change of the quorum or of the run's progress. */
  reported(): void {
    if (!this.ending) return;
    const now = () => verdict(quorumOf(this.members()), this.accounts);
    if (this.said === 'wait' && now() !== 'wait') {
      this.said = 'stop';
      checkVerdict(this);
      this.crew.stop();
    }
    if (this.said === 'stop' && now() === 'complete') {
      this.said = 'complete';
      checkVerdict(this);
      this.finished = true;
    }
  }

  private settleAnswers(worker: number, { answers }: Outcomes): void {
    const first = (answers[0] as Outcomes['answers'][number]).lease;
    const contiguous = answers.every(({ lease }, i) => lease === first + i);
    const failures: FailedAnswer[] = [];
    const children: Children[] = [];
    const ended = answers.flatMap(({ failed, script }, i) => (!failed && script.results !== undefined ? [i] : []));
    answers.forEach(({ failed, rests, script, lease }, position) => {
      const task = taskOf(this.plan.workers.get(worker), lease);
      const restMs = rests ? REST_MS : undefined;
      const isInDoubt = task && this.feed(task.feed).script.doubt !== undefined;
      if (failed && task)
        failures.push({ position, error: FAILED, retryAfterMs: this.retryAfter(task), restMs, isInDoubt });
      else if (!failed && script.children.length > 0)
        children.push([position, [...script.children], marksOf(script.children)]);
    });
    this.dispatch({
      type: 'answered',
      worker,
      leases: contiguous ? first : answers.map(({ lease }) => lease),
      values: answers.map(({ script }) => script.name),
      failures: failures.length > 0 ? failures : undefined,
      ended: ended.length > 0 ? ended : undefined,
      children: children.length > 0 ? children : undefined,
      ranMs: answers.length * this.script.taskMs,
      times: undefined,
      at: this.plan.now,
    });
  }

  /** Gives back tasks that were not begun. They lose no attempt and wait ahead of all later tasks. */
  private giveBack(worker: number, leases: readonly number[]): void {
    if (leases.length > 0) this.sawTakeBack = true;
    this.dispatch({ type: 'taken-back', worker, leases: [...leases] });
  }

  private retryAfter({ attempts, losses, feed, value }: Task): number | undefined {
    if (attempts + 1 - losses >= (value as TaskScript).allowed) return undefined;
    return this.feed(feed).script.retry === 'at once' ? 0 : 1;
  }

  private start(): void {
    this.crew.start(this.script.coldStart);
    if (this.script.mission) this.open(1);
  }

  private own(): void {
    if (this.isOwner) return;
    this.plan = copyPlan(this.plan);
    this.books = new Books(this.books);
    if (this.script.feeds.some(({ keyRules }) => keyRules)) this.keys = deepCopy(this.keys);
    this.isOwner = true;
  }

  private copyRest(from: World): void {
    this.timers = from.timers.slice();
    this.echo = from.echo;
    this.ending = from.ending;
    this.said = from.said;
    this.finished = from.finished;
    this.accounts = from.accounts;
  }

  private carryOut(command: Command): void {
    switch (command.type) {
      case 'lease': {
        const held = command.tasks.map(({ id, attempts, suspect, value, several }, i) => ({
          lease: command.first + i,
          task: id,
          attempt: attempts + 1,
          suspect,
          told: false,
          rests: this.books.restsOf(id) < ((value as TaskScript).rests ?? 0),
          script: value as FeedScript['tasks'][number],
          sent: 0,
          credit: command.credit,
          skips: several?.delivered ?? 0,
        }));
        const { feed, tasks } = command;
        const { sendMs } = this.script;
        record(this.plan, { type: 'sending', tasks, at: this.plan.now });
        this.pass(sendMs);
        record(this.plan, { type: 'sent', feed, count: tasks.length, copyingMs: sendMs, at: this.plan.now });
        return this.crew.send(command.worker, held);
      }
      case 'credit':
        return this.crew.credit(command.worker, command.lease, command.until);
      case 'abort':
        return this.crew.abort(command.worker, command.leases);
      case 'take-back': {
        must(command.count > 0, 'a take-back is of at least one task', () => command);
        const leases = this.crew.takeBack(command.worker, command.count);
        return leases && this.giveBack(command.worker, leases);
      }
      case 'parts':
        return this.early(command.feed, command.task.seq, command.values.length, false);
      case 'deliver':
        if (!this.feed(command.feed).script.ordered) return this.reach(command.feed, command.values.length);
        for (const { seq } of command.tasks) this.early(command.feed, seq, 1, true);
        return;
      case 'fail':
        if (this.feed(command.feed).script.hearsOfFailures) this.tell(command.feed, 1);
        return this.early(command.feed, command.task.seq, 0, true);
      case 'ended':
        return this.early(command.feed, command.task.seq, 0, true);
      case 'cancel':
        for (const { seq } of command.tasks) this.early(command.feed, seq, 0, true);
        return;
      case 'retry':
        must(
          command.afterMs === (this.feed(command.task.feed).script.retry === 'at once' ? 0 : 1),
          'a retry waits as long as its rule says',
          () => command,
        );
        if (command.afterMs === 0) this.dispatch({ type: 'retries-due', tasks: [command.task] });
        else this.timers.push(command.task.id);
        return;
      case 'doubt':
        this.timers.push(command.task.id);
        return;
      case 'forget-retry':
        if (this.feed(command.task.feed).script.retry === 'at once') return;
        // The plan itself keeps the times of rests.
        if ((command.task.value as TaskScript).rests) return this.forgetTimer(command.task);
        // A task with a key still waits after its delay, until its worker has given it up.
        must(
          command.task.key !== NO_KEY || this.timers.includes(command.task.id),
          'only a retry that waits is forgotten',
          () => command.task.id,
        );
        return this.forgetTimer(command.task);
      case 'pull': {
        const feed = this.feed(command.feed);
        // The feed was cancelled just before: its source is already closed and ignores the request.
        must(feed.cut || feed.source === 'open', 'a source that is over is not asked', () => command.feed);
        if (!feed.cut) feed.credits += command.count;
        this.dispatch({ type: 'asked', feed: command.feed });
        return;
      }
      case 'close-source': {
        const feed = this.feed(command.feed);
        if (feed.source === 'open') feed.source = 'closed';
        return this.dispatch({ type: 'source-ended', feed: command.feed });
      }
      case 'feed-over': {
        const feed = this.feed(command.feed);
        must(feed.source !== 'open', 'a feed is over when its source is', () => command.feed);
        feed.isOver = true;
        if (feed.backlog === 0) this.feedEnded(feed);
      }
    }
  }

  private forgetTimer(task: Task): void {
    this.timers = this.timers.filter((id) => id !== task.id);
  }

  /** Adds results of a task, or notes that there will be no more. In an ordered stream, results wait for their turn. */
  private early(id: number, seq: number, count: number, isOver: boolean): void {
    const feed = this.feed(id);
    if (!feed.script.ordered) return count > 0 ? this.reach(id, count) : undefined;
    if (feed.cut) return;
    const early = new Map(feed.early);
    early.set(seq, { count: (early.get(seq)?.count ?? 0) + count, isOver });
    let due = 0;
    for (let next = early.get(feed.turn); next; next = early.get(feed.turn)) {
      due += next.count;
      early.delete(feed.turn);
      if (!next.isOver) break;
      feed.turn++;
    }
    feed.early = early;
    if (due > 0) this.reach(id, due);
  }

  /** Hands results to the consumer. */
  private reach(id: number, count: number): void {
    const feed = this.feed(id);
    feed.taken += count;
    if (feed.taken >= feed.script.cancelsAfter && !feed.cut) this.cancel(feed.id);
    const known = this.plan.feeds.get(id);
    if (feed.script.consumer === 'at once' && known && hasAmpleRoom(this.plan, known))
      record(this.plan, { type: 'consumed-at-once', feed: id, count });
    else if (feed.script.consumer !== 'slow') this.dispatch({ type: 'consumed', feed: feed.id, count });
    else if (!feed.cut) feed.backlog += count;
  }

  private schedulerFinished(feed: FeedModel): void {
    if (feed.member) this.report(() => (feed.member = 'stopped'));
    if (this.script.mission) this.beginEnd();
  }

  private feedEnded(feed: FeedModel): void {
    feed.phase = 'ended';
    if (!this.script.mission) this.report(() => (feed.member = undefined));
    this.settleUp();
  }

  private beginEnd(): void {
    if (this.ending) return;
    this.ending = true;
    for (const feed of this.feeds) if (feed.phase === 'open') this.drain(feed.id);
    this.settleUp();
  }

  private settleUp(): void {
    if (!this.ending) return;
    this.accounts = {
      quiet: this.events.length === 0 && isQuiet(this.plan),
      drained: this.feeds.every(({ phase }) => phase !== 'open'),
      abandoned: hasAbandoned(this.plan),
    };
    if (this.accounts.quiet) this.crew.stopReplacing();
    this.reported();
  }

  private report(change: () => void): void {
    change();
    this.reported();
  }

  private members(): Member[] {
    const all: Member[] = [];
    for (const { id, member } of this.feeds)
      if (member) all.push({ id: `scheduler-${id}`, kind: 'scheduler', state: member });
    return [...all, ...this.crew.members];
  }
}

const FAILED = new Error('failed as told');
const TIMED_OUT = new Error('ran longer than it may');
