import { noop } from 'rxjs';
import type { Broker, Delivery } from './broker.js';
import { HEARTBEAT_MS, type MachineStatus, type Reply, type Report } from './protocol.js';
import { type Job, type JobOutcome, MAX_WAIT_MS, type Runner } from './runner.js';

const RETRY_MS = 250;
/** A chunk for other machines keeps coming back while they are busy, so its delay grows by this much each time. */
const REDELIVERY_STEP_MS = 10;

/** What a chunk needs of its machine. */
export interface Host {
  readonly broker: Broker;
  readonly runner: Runner;
  readonly status: MachineStatus;
  readonly ackWait: number;
  readonly isClosing: boolean;
  /** The machine may have capacity again. */
  changed(): void;
  backOff(ms: number): void;
}

type Progress = { [K in 'results' | 'failures' | 'returned']: Report[K][number][] };

const noProgress = (): Progress => ({ results: [], failures: [], returned: [] });

/** A chunk on a machine, from its claim to its acknowledgement. */
export class HeldChunk {
  readonly delivery: Delivery;
  /** In `running`, outcomes are collected for one report. In `overdue`, each is reported at once. */
  phase: 'claiming' | 'running' | 'overdue' | 'abandoned' = 'claiming';
  private readonly jobs = new Map<number, Job>();
  private unreported = noProgress();
  private wake: () => void = noop;
  private readonly host: Host;

  constructor(delivery: Delivery, host: Host) {
    this.delivery = delivery;
    this.host = host;
  }

  /** Whether it runs tasks, or is about to. */
  get isBusy(): boolean {
    return this.phase === 'claiming' || this.jobs.size > 0;
  }

  async process(): Promise<void> {
    let reply = await this.claim();
    if (reply?.wanted.length) await this.start(reply.wanted);
    while (reply?.wanted.length && this.phase !== 'abandoned') {
      const wanted = new Set(reply.wanted);
      this.cancel([...this.jobs.keys()].filter((id) => !wanted.has(id)));
      await this.untilReportIsDue();
      reply = await this.report();
    }
    this.abandon();
    if (reply?.backoff) this.host.backOff(reply.backoff);
    const { lease } = this.delivery;
    if (reply?.isForOthers) lease.nak(Math.min(HEARTBEAT_MS, REDELIVERY_STEP_MS * lease.deliveries));
    else lease.ack();
  }

  cancel(ids: Iterable<number>): void {
    for (const id of ids) {
      const job = this.jobs.get(id);
      if (!job) continue;
      this.host.runner.cancel(job);
      this.forget(id);
    }
  }

  /** Aborts all tasks, and reports nothing more. */
  abandon(): void {
    this.phase = 'abandoned';
    this.cancel(this.jobs.keys());
  }

  returnUnstarted(): void {
    for (const [id, job] of this.jobs) {
      if (!this.host.runner.withdraw(job)) continue;
      this.unreported.returned.push(id);
      this.forget(id);
    }
  }

  private async claim(): Promise<Reply | undefined> {
    const deadline = performance.now() + this.host.ackWait;
    let reply = await this.send('claim', noProgress());
    while (reply === 'no answer' && !this.host.isClosing && performance.now() < deadline) {
      await this.wait(RETRY_MS);
      reply = await this.send('claim', noProgress());
    }
    if (typeof reply === 'object') return reply;
    // Its other chunks would only hold up the machines. If the caller is alive after all, it sends them again.
    this.host.broker.purge(this.delivery.caller);
    return undefined;
  }

  private async start(wanted: readonly number[]): Promise<void> {
    const tasks = new Map((await this.delivery.read())?.map((task) => [task[0], task]));
    if (this.phase === 'abandoned') return;
    this.phase = 'running';
    for (const id of wanted) {
      const task = tasks.get(id);
      if (!task || this.host.isClosing) this.unreported.returned.push(id);
      else this.jobs.set(id, { task, settle: (outcome) => this.settle(id, outcome) });
    }
    this.host.runner.add([...this.jobs.values()]);
    this.host.changed();
  }

  private settle(id: number, outcome: JobOutcome): void {
    if (outcome.type === 'result') this.unreported.results.push(outcome.result);
    else if (outcome.type === 'failure') this.unreported.failures.push(outcome.failure);
    else {
      this.unreported.returned.push(id);
      if (outcome.type === 'rejected') this.host.backOff(HEARTBEAT_MS);
    }
    this.forget(id);
  }

  private forget(id: number): void {
    this.jobs.delete(id);
    if (this.jobs.size === 0 || this.phase === 'overdue') this.wake();
    this.host.changed();
  }

  private get hasUpdates(): boolean {
    return this.jobs.size === 0 || Object.values(this.unreported).some(({ length }) => length > 0);
  }

  private async untilReportIsDue(): Promise<void> {
    if (this.phase === 'running' && this.jobs.size > 0) await this.wait(MAX_WAIT_MS);
    if (this.phase === 'running') this.phase = 'overdue';
    this.returnUnstarted();
    if (!this.hasUpdates) await this.wait(HEARTBEAT_MS);
  }

  /** Resolves after `ms`, or when `wake` is called. */
  private wait(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, ms);
      this.wake = () => resolve(clearTimeout(timer));
    });
  }

  /** Repeats the report until the caller replies. Returns undefined if the caller has been gone for `ackWait`. */
  private async report(): Promise<Reply | undefined> {
    const progress = this.unreported;
    this.unreported = noProgress();
    let deadline = performance.now() + this.host.ackWait;
    while (this.phase !== 'abandoned' && performance.now() < deadline) {
      const reply = await this.send('update', progress);
      if (typeof reply === 'object') return reply;
      // A busy caller or an outage of the server is no reason to throw work away.
      if (reply === 'no answer' && !this.host.isClosing) deadline = performance.now() + this.host.ackWait;
      await this.wait(RETRY_MS);
    }
    return undefined;
  }

  private send(type: Report['type'], progress: Progress): ReturnType<Broker['report']> {
    const { caller, chunk } = this.delivery;
    return this.host.broker.report(caller, { type, chunk, machine: this.host.status, ...progress });
  }
}
