import type { SchedulerLike } from 'rxjs';
import type { LeaseId, Task } from '../../../base/contract/task.js';
import { cloneError } from '../../../base/serialization/clone-error.js';
import { encodeError } from '../../../base/wire/encode-error.js';
import { type RunningLease, tagOf } from '../../../base/wire/shared-lease-state.js';
import type { EncodedError, OutcomesFrame, PartsRun, UpFrame } from '../../../base/wire/worker-frames.js';
import {
  type Crew,
  DeadlineTimer,
  forcedLoss,
  type Loss,
  type OpenLink,
  timeoutError,
} from '../../../pool/extension.js';
import { INHERITED, itemAt } from '../protocol/messages.js';
import {
  aboutOf,
  resultsOf,
  type Span,
  sendFailure,
  sendFrame,
  sendOutcomes,
  sendProgress,
  spansOf,
} from './answers.js';
import {
  type Batch,
  batchesOf,
  batchOfLease,
  emitterAt,
  type HostWorker,
  openIn,
  openPositions,
  type Slot,
  timeoutAt,
} from './host-model.js';
import { SlotScheduler } from './slot-scheduler.js';
import { timeLimits } from './time-limits.js';

/** Time in ms after which a task that a worker has not begun in a free place is overdue. */
const OVERDUE_MS = 20;

export interface TaskRelayConfig {
  readonly clock: SchedulerLike;
  readonly crew: Crew;
  readonly concurrency: number;
  readonly slots: number;
  readonly grace: number;
  readonly logs: OpenLink['logs'];
  hasWindows(): boolean;
}

/** Passes the batches of slots to workers and their answers back, and translates the leases of one into those of the other. */
export class TaskRelay {
  readonly scheduler: SlotScheduler;
  readonly limits: DeadlineTimer;
  private readonly wakeUp: DeadlineTimer;
  private readonly review: DeadlineTimer;
  private readonly config: TaskRelayConfig;

  constructor(config: TaskRelayConfig) {
    this.config = config;
    const now = (): number => config.clock.now();
    this.wakeUp = new DeadlineTimer(config.clock, () => void this.scheduler.assign());
    this.review = new DeadlineTimer(config.clock, () => this.revokeOverdue());
    this.scheduler = new SlotScheduler({
      ...config,
      now,
      isStarting: () => config.crew.isStarting,
      assignAt: (at) => this.wakeUp.arm(at),
      start: (batch, worker) => this.start(batch, worker),
    });
    this.limits = timeLimits({
      ...config,
      workers: this.scheduler.workers,
      expired: (...what) => this.expired(...what),
    });
  }

  stopTimers(): void {
    this.limits.disarm();
    this.wakeUp.disarm();
    this.review.disarm();
  }

  /** Takes a frame of a worker. @param isInterrupted - a signal may have caused its failures, so those tasks go back */
  receive(worker: HostWorker, frame: UpFrame, isInterrupted: boolean): void {
    worker.lastAnswerAt = this.config.clock.now();
    worker.isBlocked = false;
    this.reviewLater(worker.lastAnswerAt);
    if (frame.type === 'outcomes') this.answered(worker, frame, isInterrupted);
    else if (frame.type === 'returned') {
      this.returned(worker, frame.leases);
      for (const slot of worker.asking.splice(0)) endReturn(slot);
    } else if (frame.type === 'paused') {
      // The request of the controller would come after these tasks have begun.
      for (const slot of [...worker.slots]) this.revoke(slot, Number.POSITIVE_INFINITY);
    } else if (frame.type === 'progress') sendProgress(worker, frame);
    else if (frame.type === 'parts') for (const run of frame.runs) this.emitted(worker, run);
  }

  /** Aborts tasks by the leases of the controller. A batch that no worker has goes back as a whole. */
  abort(slot: Slot, leases: readonly LeaseId[], reason: EncodedError, graceMs: number): void {
    for (const batch of batchesOf(slot)) {
      const positions = leases
        .map((lease) => lease - batch.message.frame.first)
        .filter((at) => batch.settled[at] === 0);
      if (positions.length === 0) continue;
      if (slot.started.has(batch)) this.abortStarted(batch, positions, reason, graceMs);
      else this.giveBack(wholeOf(batch));
    }
  }

  credit(slot: Slot, lease: LeaseId, until: number): void {
    for (const batch of batchesOf(slot)) {
      const position = lease - batch.message.frame.first;
      if (batch.settled[position] !== 0) continue;
      emitterAt(batch, position).allowed = until;
      if (slot.worker && slot.started.has(batch))
        this.config.crew.send(slot.worker.id, { type: 'credit', lease: batch.first + position, until });
    }
  }

  /** Gives tasks back batch by batch, and says so if they are fewer than asked for. Until then, none may overtake them. */
  answerReturn(slot: Slot, count: number): void {
    const missing = this.revoke(slot, count);
    if (missing === undefined) slot.worker?.asking.push(slot);
    else if (missing > 0) endReturn(slot);
  }

  /**
   * Gives back about `count` tasks that were not begun, the last ones first. Returns how many are missing; undefined if
   * the worker has yet to answer.
   */
  revoke(slot: Slot, count: number): number | undefined {
    let left = count;
    for (let last = slot.queued.at(-1); last && left > 0; last = slot.queued.at(-1)) {
      // No more than is asked for: a whole batch could go back and forth without ever beginning.
      const part = this.config.hasWindows() ? last.open : Math.min(left, last.open);
      left -= part;
      this.giveBack({ batch: last, position: last.open - part, at: 0, count: part });
    }
    const { worker } = slot;
    if (left <= 0 || worker?.batches.at(-1)?.slot !== slot) return left;
    const leases = this.config.crew.revokeUnstarted(worker.id, left);
    if (!leases) return undefined;
    for (const span of this.returned(worker, leases)) if (span.batch.slot === slot) left -= span.count;
    // If the worker has begun the rest, it will not say so.
    if (leases.isPart && leases.length === 0) endReturn(slot, true);
    return leases.isPart ? undefined : left;
  }

  /** Ends the turns that are too long: all tasks but the one that runs go back. A window is one task to its worker. */
  preempt(): void {
    if (!this.scheduler.isContended || this.config.hasWindows()) return;
    for (const slot of this.scheduler.overdue()) {
      const started = [...slot.started];
      const last = started.at(-1);
      // Its tasks may have gone back with those of another slot of its worker.
      if (!last || last.isPreempted || openIn(started) === 1) continue;
      last.isPreempted = true;
      this.revoke(slot, openIn(batchesOf(slot)) - 1);
      this.scheduler.assign();
    }
  }

  /** Aborts all tasks of a slot. Once they have ended, the controller learns that none of them is to blame. */
  evict(slot: Slot, why: string, graceMs: number): void {
    if (slot.state !== 'open') return;
    this.revoke(slot, Number.POSITIVE_INFINITY);
    if (slot.started.size === 0) return;
    slot.state = 'evicted';
    const reason = encodeError(new DOMException(why, 'AbortError'));
    for (const batch of slot.started) this.abortStarted(batch, openPositions(batch), reason, graceMs);
  }

  workerLost(worker: HostWorker, loss: Loss, running: readonly RunningLease[] | undefined): void {
    worker.isRetiring = true;
    this.scheduler.workers.delete(worker.id);
    const tags = running?.map(({ tag }) => tag);
    const leasesOf = (batch: Batch): LeaseId[] =>
      openPositions(batch)
        .filter((at) => tags?.includes(tagOf(batch.first + at)))
        .map((at) => batch.message.frame.first + at);
    for (const slot of [...worker.slots]) this.lose(slot, loss, tags && [...slot.started].flatMap(leasesOf));
  }

  private reviewLater(now: number): void {
    if (this.config.concurrency > 1 && !this.config.hasWindows()) this.review.arm(now + OVERDUE_MS);
  }

  /**
   * While a worker is idle, gives back the tasks that wait in another because a task of another slot blocks its thread.
   * To the controller they seem to run. Returns when to look again.
   */
  private revokeOverdue(): number | undefined {
    const workers = [...this.scheduler.workers.values()];
    if (workers.every(({ slots }) => slots.size > 0)) return undefined;
    const now = this.config.clock.now();
    let nextAt: number | undefined;
    for (const worker of workers) {
      if (worker.slots.size < 2 || worker.reviewedBefore === worker.nextLease) continue;
      if (now - (worker.batches[1] as Batch).startedAt < OVERDUE_MS) nextAt = now + OVERDUE_MS;
      else {
        worker.reviewedBefore = worker.nextLease;
        const leases = this.config.crew.revokeUnstarted(worker.id, openIn(worker.batches) - 1) ?? [];
        worker.isBlocked ||= leases.length > 0;
        this.returned(worker, leases);
      }
    }
    this.scheduler.assign();
    return nextAt;
  }

  private start(batch: Batch, worker: HostWorker): void {
    const { crew, clock, hasWindows } = this.config;
    const { frame, timeouts } = batch.message;
    const size = batch.open;
    const count = hasWindows() ? size : Math.min(size, worker.remainingTasks);
    const values = count < frame.values.length ? frame.values.slice(0, count) : frame.values;
    const first = worker.nextLease;
    batch.first = first;
    batch.startedAt = clock.now();
    worker.nextLease += size;
    worker.remainingTasks -= count;
    worker.batches.push(batch);
    crew.send(worker.id, { ...frame, first, values });
    for (const [at, { allowed }] of batch.emitting ?? [])
      crew.send(worker.id, { type: 'credit', lease: first + at, until: allowed });
    this.reviewLater(batch.startedAt);
    if (timeouts) this.limits.arm(batch.startedAt + timeouts.shortest);
    if (count < size) this.giveBack({ batch, position: count, at: 0, count: size - count });
  }

  private answered(worker: HostWorker, frame: OutcomesFrame, isInterrupted: boolean): void {
    const spans = spansOf(worker, frame.leases, frame.values.length, this.config.hasWindows());
    for (const span of isInterrupted && !frame.isFailedWindow ? spans.flatMap(singly) : spans) {
      const { batch, position, at } = span;
      this.config.logs?.finishLines(worker.id, batch.first + position, span.count);
      const mayGoBack = isInterrupted && batch.slot.state === 'open' && !batch.message.isOnce;
      if (mayGoBack && (frame.isFailedWindow || frame.failed?.includes(at))) {
        this.giveBack(span);
        continue;
      }
      if (span.batch.slot.state === 'open') sendOutcomes(span, frame);
      this.settle(span);
    }
  }

  private emitted(worker: HostWorker, [lease, from, values]: PartsRun): void {
    const batch = batchOfLease(worker, lease);
    if (!batch || batch.aborted?.has(lease - batch.first)) return;
    const position = lease - batch.first;
    const named = aboutOf(batch, position, 1);
    const about = named && { ...named, results: [resultsOf(batch, position)] };
    Object.assign(emitterAt(batch, position), { sent: from + values.length, sentAt: worker.lastAnswerAt });
    try {
      sendFrame(batch, { type: 'parts', runs: [[batch.message.frame.first + position, from, values]] }, about);
    } catch (thrown) {
      const error = cloneError('result', values[0], thrown);
      if (values.length > 1) {
        emitterAt(batch, position).sent = from;
        for (const [i, value] of values.entries()) this.emitted(worker, [lease, from + i, [value]]);
        return;
      }
      sendFailure(batch, position, error, 0);
      this.abortStarted(batch, [position], encodeError(error), batch.slot.tenant.terms.grace);
    }
  }

  private returned(worker: HostWorker, leases: LeaseId[]): Span[] {
    const spans = spansOf(
      worker,
      leases.toSorted((a, b) => a - b),
      leases.length,
      true,
    );
    worker.remainingTasks += leases.length;
    for (const span of spans) this.giveBack(span);
    return spans;
  }

  private giveBack(span: Span): void {
    const { batch, position, count } = span;
    const leases = Array.from({ length: count }, (_, at) => batch.message.frame.first + position + at);
    sendFrame(
      batch,
      { type: 'returned', leases, isPart: true },
      batch.message.isOnce ? aboutOf(batch, position, count) : undefined,
    );
    this.settle(span);
  }

  private expired(worker: HostWorker, lease: LeaseId, ranMs: number): void {
    const batch = batchOfLease(worker, lease) as Batch;
    const { slot, message } = batch;
    const { frame } = message;
    const at = lease - batch.first;
    const timeout = timeoutAt(batch, at) ?? 0;
    const about = this.config.hasWindows() && batch.open > 1 ? undefined : aboutOf(batch, at, 1);
    this.config.logs?.finishLines(worker.id, lease, 1);
    slot.tenant.send({
      type: 'timed-out',
      slot: slot.id,
      lease: frame.first + at,
      ranMs,
      timeout,
      about,
      worker: worker.id,
    });
    const task = { index: itemAt(frame.ids, at), attempts: (frame.attempts?.[at] ?? 1) - 1, timeout } as Task;
    this.abortStarted(batch, [at], encodeError(timeoutError(task)), slot.tenant.terms.grace);
  }

  private abortStarted(batch: Batch, positions: readonly number[], reason: EncodedError, graceMs: number): void {
    const at = this.config.clock.now();
    const fresh = positions.filter((position) => !batch.aborted?.has(position));
    if (fresh.length === 0) return;
    batch.aborted ??= new Map();
    for (const position of fresh) batch.aborted.set(position, { at, graceMs });
    const leases = fresh.map((position) => batch.first + position);
    this.config.crew.send((batch.slot.worker as HostWorker).id, { type: 'abort', leases, reason });
    this.limits.arm(at + graceMs);
  }

  private settle({ batch, position, count }: Span): void {
    const { slot } = batch;
    for (let at = position; at < position + count; at++) batch.settled[at] = 1;
    batch.open -= count;
    if (batch.open > 0) return;
    this.remove(batch);
    if (slot.state === 'evicted' && slot.started.size === 0)
      this.lose(slot, forcedLoss('was interrupted by its host'), undefined);
    else this.scheduler.update(slot);
  }

  private remove(batch: Batch): void {
    const { slot, inherited: names } = batch;
    const list = slot.started.delete(batch) ? (slot.worker as HostWorker).batches : slot.queued;
    if (list[0] === batch) list.shift();
    else list.splice(list.indexOf(batch), 1);
    if (names)
      slot.tenant.send({
        type: 'released',
        slot: INHERITED,
        about: { names, count: names.length, attempts: undefined, host: slot.tenant.hostName, input: undefined },
      });
  }

  private lose(slot: Slot, loss: Loss, running: LeaseId[] | undefined): void {
    const { id, tenant, lastWorker: worker = 0 } = slot;
    slot.state = 'lost';
    const cause = loss.cause === undefined ? undefined : encodeError(loss.cause);
    try {
      tenant.send({ type: 'lost', slot: id, worker, loss: { ...loss, cause }, running });
    } catch {
      // What the worker threw cannot travel.
      tenant.send({ type: 'lost', slot: id, worker, loss: { ...loss, cause: undefined }, running });
    }
    for (const batch of batchesOf(slot)) this.remove(batch);
    this.scheduler.update(slot);
  }
}

const singly = ({ batch, position, at, count }: Span): Span[] =>
  Array.from({ length: count }, (_, i) => ({ batch, position: position + i, at: at + i, count: 1 }));

const wholeOf = (batch: Batch): Span => ({ batch, position: 0, at: 0, count: batch.open });

/** Tells the controller that no more tasks come back. With `isPart`, some still may. */
function endReturn({ id, tenant, state }: Slot, isPart?: true): void {
  if (state === 'open')
    tenant.send({
      type: 'frame',
      slot: id,
      frame: { type: 'returned', leases: [], ...(isPart && { isPart }) },
      about: undefined,
    });
}
