import { ArrayQueue } from '../../../base/collections/array-queue.js';
import type { PoolStatus } from '../../../base/contract/pool-status.js';
import type { Restored } from '../../../base/contract/source.js';
import type { Inherited, Task } from '../../../base/contract/task.js';
import { encodeToKeep } from '../../../base/serialization/pack-values.js';
import { eta } from '../../../pool/extension.js';
import { decodeFailure, encodeFailure } from '../../journal/format/failure-codec.js';
import type { JournalEntries } from '../controller/journal-port.js';
import type { ResultBudget } from '../controller/result-budget.js';
import type { CheckedRun } from '../options/check-nats-options.js';
import { type Answer, itemAt, type TaskName } from '../protocol/messages.js';
import { familyOf, type Inheritance, noteBegun } from './inherited-answers.js';
import { type Pin, Pins } from './pins.js';
import type { ReceiptEvents } from './receipt-sink.js';
import { RunLedger, type TakenCounts } from './run-ledger.js';

export interface RunJournalConfig {
  readonly options: CheckedRun;
  readonly budget: ResultBudget;
  timeOfDay(): number;
  /** The ledger has changed. */
  changed(): void;
}

/** The tasks that earlier controllers have left. */
export interface Bequest {
  /** Number of tasks that they are known to have taken from the scheduler. */
  readonly pulled: number;
  /** Number of child tasks that they have left open. */
  readonly enqueued: number;
  /** Tasks that hosts still run for them. */
  readonly running: { readonly size: number };
}

const NOTHING: Bequest = { pulled: 0, enqueued: 0, running: { size: 0 } };

/** What sets a task apart from one that this controller has pulled itself. */
interface Origin {
  readonly name: TaskName;
  readonly inheritance?: Inheritance | undefined;
  given?: number | undefined;
  dueAt?: number | undefined;
}

/** Keeps the ledger of a run up to date with what happens to its tasks in the pool. */
export class RunJournal implements ReceiptEvents {
  ledger: RunLedger = new RunLedger();
  readonly pins: Pins = new Pins();
  /** Answers no longer reach the consumer, so none may be deleted. */
  isHalted = false;
  private readonly config: RunJournalConfig;
  private readonly origins = new Map<Task, Origin>();
  /** Of the tasks that are on their way from the source into the pool. */
  private readonly arriving = new ArrayQueue<Origin>();
  /** The families in the present answer, by the name of the parent. */
  private readonly families = new Map<TaskName, string>();
  private before: TakenCounts = { ...this.ledger.counts };
  private inheritedChildren = 0;

  constructor(config: RunJournalConfig) {
    this.config = config;
  }

  resume(ledger: RunLedger): void {
    this.ledger = ledger;
    this.before = { ...ledger.counts };
  }

  /** Announces the next task that the source of a resumed run passes on. */
  expect(name: TaskName, inheritance: Inheritance | undefined): Restored | undefined {
    this.arriving.push({ name, inheritance });
    return inheritance?.restored;
  }

  /** Returns the index in the run of a task that enters the pool, and its earlier attempts. */
  adopt(task: Task): Inherited | undefined {
    if (this.arriving.size === 0) return undefined;
    const origin = this.arriving.take();
    const note = this.ledger.notes.get(origin.name);
    const index = this.ledger.indexOf(origin.name);
    if (note || origin.inheritance) this.origins.set(task, origin);
    const host = origin.inheritance?.host;
    if (host !== undefined) task.host = host;
    if (!note) return { index };
    const { attempts = 0, losses = 0, history, given, dueAt, child } = note;
    if (child) this.inheritedChildren++;
    this.before.retried += attempts;
    Object.assign(origin, { dueAt, given: this.config.options.rerun === 'repeat' ? 0 : given });
    const suspect = history?.history.some(({ kind }) => kind === 'lost') ?? false;
    return { index, attempts, losses, suspect, history: history && decodeFailure({ ...history, task: task.value }) };
  }

  leasing(tasks: readonly Task[]): JournalEntries {
    const first = (tasks[0] as Task).index;
    const isPlain = (task: Task, at: number): boolean => task.index === first + at && task.attempts === 0;
    const { input } = this.ledger;
    if (this.origins.size === 0 && tasks.every(isPlain))
      return { names: first, input, given: undefined, waitMs: undefined };
    const now = this.config.timeOfDay();
    const given = tasks.map((task) => this.origins.get(task)?.given ?? 0);
    const waitMs = tasks.map((task) => Math.max(0, (this.origins.get(task)?.dueAt ?? now) - now));
    for (const task of tasks) {
      if (task.losses > 0) this.noteAttempts(task, 0);
      Object.assign(this.origins.get(task) ?? {}, { dueAt: undefined });
    }
    const unlessZero = (list: number[]): number[] | undefined => (list.some(Boolean) ? list : undefined);
    return {
      names: tasks.map((task) => this.nameOf(task)),
      input,
      given: unlessZero(given),
      waitMs: unlessZero(waitMs),
    };
  }

  /** Records the failed attempts of a task, and when its next one is due. */
  noteAttempts(task: Task, waitMs: number): void {
    const { attempts, losses, history = [] } = task;
    const last = history.at(-1);
    const dueAt = this.config.timeOfDay() + waitMs;
    this.ledger.note(this.nameOf(task), {
      attempts,
      losses,
      dueAt,
      history: last && encodeFailure(undefined, last, history),
    });
    this.config.changed();
  }

  answered(answer: Answer, bytes: number): Answer {
    const { ledger, families, config } = this;
    const { about } = answer;
    if (!about) return answer;
    if (config.options.maxAttempts === 1) for (let at = 0; at < about.count; at++) noteBegun(ledger, answer, about, at);
    if (answer.type !== 'frame') return answer;
    const { frame } = answer;
    if (frame.type === 'parts') config.budget.measured(bytes, frame.runs[0]?.[2].length || 1, true);
    if (frame.type !== 'outcomes') return answer;
    config.budget.measured(bytes, about.count, false);
    if (!frame.children) return answer;
    families.clear();
    for (const [at] of frame.children) families.set(itemAt(about.names, at), familyOf(about, at));
    // A task whose result did not reach the next controller runs again, but has its children only once.
    const children = frame.children.filter(([at]) => !ledger.notes.get(itemAt(about.names, at))?.hasBorn);
    return { ...answer, frame: { ...frame, children } };
  }

  pinOf(task: Task): Pin {
    return this.pins.hold(this.originOf(task)?.inheritance?.pin);
  }

  born(parent: Task, children: readonly Task[]): void {
    const name = this.nameOf(parent);
    const values = children.map(({ value }) => encodeToKeep(this.config.options.serializer, value, {}));
    const names = this.ledger.addChildren(name, this.families.get(name) ?? `${name}`, values);
    for (const [at, child] of children.entries()) this.origins.set(child, { name: names[at] as string });
  }

  gave(task: Task): void {
    const name = this.nameOf(task);
    this.ledger.note(name, { given: (this.ledger.notes.get(name)?.given ?? 0) + 1 });
    this.config.changed();
  }

  taken(task: Task, outcome: 'done' | 'failed'): void {
    const origin = this.originOf(task);
    this.ledger.take(origin?.name ?? task.index, outcome, Math.max(0, task.attempts - (outcome === 'failed' ? 1 : 0)));
    this.config.changed();
    if (!origin) return;
    this.origins.delete(task);
    const pin = origin.inheritance?.pin;
    if (pin) this.pins.release(pin);
  }

  refused(task: Task): void {
    this.noteAttempts(task, 0);
  }

  halted(): void {
    this.isHalted = true;
  }

  /** Adds the tasks of earlier controllers to the counts of this one, also those that its pool does not have yet. */
  describe(status: PoolStatus, bequest: Bequest = NOTHING): Partial<PoolStatus> {
    const { before } = this;
    const children = before.children + this.inheritedChildren;
    const entered = status.pulled + before.done + before.failed - children;
    const pulled = Math.max(entered, bequest.pulled);
    const enqueued = status.enqueued + before.children + bequest.enqueued;
    const outside = pulled - entered + bequest.enqueued - this.inheritedChildren;
    const open = status.phase === 'stopped' || status.phase === 'failed' ? 0 : outside;
    const running = Math.min(open, bequest.running.size);
    const [queued, inFlight] = [status.queued + open - running, status.inFlight + running];
    const [done, failed] = [status.done + before.done, status.failed + before.failed];
    const [cancelled, retried] = [status.cancelled + outside - open, status.retried + before.retried];
    const total = status.total === undefined ? undefined : Math.max(status.total, pulled + enqueued);
    const etaMs = eta(total, done + failed + cancelled, status.rate);
    return { pulled, enqueued, queued, inFlight, done, failed, cancelled, retried, total, etaMs };
  }

  private originOf(task: Task): Origin | undefined {
    return this.origins.size > 0 ? this.origins.get(task) : undefined;
  }

  private nameOf(task: Task): TaskName {
    return this.originOf(task)?.name ?? task.index;
  }
}
