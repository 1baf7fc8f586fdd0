import type { JsMsg } from '@nats-io/jetstream';
import type { Source, SourceSink } from '../../contract/source.js';
import type { Membership } from '../../quorum/quorum-members.js';
import type { RunProgress } from '../../quorum/termination.js';
import type { ResultSink } from '../../results/result-sink.js';
import type { CheckedNatsPool } from '../options/check-nats-options.js';
import { TaskPublisher, tasksFromResult } from '../publisher/task-publisher.js';
import type { ChunkResult, Rules } from '../store/chunk-messages.js';
import { retryTransient } from '../store/transient-errors.js';
import { Checkpointer } from './checkpointer.js';
import { HostMonitor } from './host-monitor.js';
import type { OpenedRun } from './open-run.js';
import { ResultDelivery } from './result-delivery.js';
import { ResultReader } from './result-reader.js';

export interface RunSessionConfig {
  readonly opened: OpenedRun;
  readonly options: CheckedNatsPool<unknown, unknown>;
  readonly membership: Membership;
  readonly sink: ResultSink;
  /** Called when the counts, the progress or the hosts have changed. */
  changed(): void;
  failed(error: unknown): void;
}

/** The work of a controller while it leads a run: it publishes tasks, delivers results, follows the hosts and stores its position. */
export class RunSession {
  readonly hosts: HostMonitor;
  private readonly config: RunSessionConfig;
  private readonly publisher: TaskPublisher;
  private readonly reader: ResultReader;
  private readonly delivery: ResultDelivery;
  private readonly checkpointer: Checkpointer;
  /** Number of chunks whose result has arrived, including those of earlier controllers. */
  private arrived: number;
  /** Number of tasks that were unsettled when the session was closed. */
  private cancelled = 0;
  private isStopped = false;
  private readonly abortController = new AbortController();

  constructor(config: RunSessionConfig) {
    this.config = config;
    const { opened, options, membership, sink } = config;
    const { store, names, lead, board, payloads, cursor, last } = opened;
    const { processResult, resultCapacity, queueCapacity, chunk, leaseTimeout, hostTimeout } = options;
    const changed = (): void => this.update();
    const failed = (error: unknown): void => this.fail(error);
    this.arrived = lead.begin.chunks;
    this.hosts = new HostMonitor(store.nc, board, membership, hostTimeout, { changed: () => config.changed() });
    const isPulled = processResult !== undefined;
    this.delivery = new ResultDelivery({ sink, isPulled, resultCapacity, changed }, lead.begin, cursor.refused);
    this.publisher = new TaskPublisher(
      {
        store,
        payloads,
        subject: names.task(lead.epoch),
        epoch: lead.epoch,
        rules: taskRules(options),
        window: queueCapacity,
        chunk,
        settled: () => this.delivery.taken.done + this.delivery.taken.failed,
        slots: () => this.hosts.slots,
        refuse: (index, task, error) => this.delivery.refuse(index, task, error),
        changed,
        failed,
      },
      cursor,
      last,
    );
    this.reader = new ResultReader(store, names);
    this.checkpointer = new Checkpointer({ lead, payloads, leaseTimeout, taken: () => this.delivery.taken, failed });
    this.reader.read(lead.begin.seq, (message) => this.take(message)).catch(failed);
  }

  get counts(): { pulled: number; enqueued: number; done: number; failed: number; retried: number; cancelled: number } {
    const { publisher, delivery, cancelled } = this;
    return { pulled: publisher.pulled, enqueued: publisher.cursor.enqueued, ...delivery.counts, cancelled };
  }

  get dropped(): number {
    return this.publisher.dropped;
  }

  get progress(): RunProgress {
    const quiet = this.publisher.isOver && this.arrived === this.publisher.chunks;
    return { quiet, drained: quiet && this.delivery.taken.chunks === this.publisher.chunks };
  }

  /** Opens the scheduler and starts to publish its tasks. */
  schedule(open: (sink: SourceSink<unknown>) => Source, failed: (error: unknown) => void): void {
    this.publisher.open(open, failed);
  }

  /** Closes the scheduler. Tasks that were already taken from it are still published. */
  drain(): void {
    this.publisher.drain();
  }

  /** Pauses or resumes the scheduler and the hosts. */
  pause(isPaused: boolean): void {
    this.publisher.pause(isPaused);
    this.hosts.announce(isPaused ? 'pause' : 'run');
  }

  /** Stops processing: results that arrive from now on do not count as taken. */
  halt(): void {
    this.isStopped = true;
    this.abortController.abort();
    this.delivery.halt();
  }

  /** Stops the work and gives up the lead. If the run is over, the hosts are stopped and everything stored is deleted; else it is kept for the next controller. */
  async close(isOver: boolean): Promise<void> {
    try {
      this.stop();
      const { pulled, enqueued, done, failed } = this.counts;
      this.cancelled = pulled + enqueued - done - failed;
      if (isOver) await this.hosts.stopHosts();
      await this.checkpointer.write(isOver ? 'over' : 'left');
      if (isOver) await this.config.opened.store.deleteAll();
    } catch {
      // Hosts notice the silence of the controller, and the next controller waits for the lease to expire.
    }
    this.hosts.stop();
  }

  private stop(): void {
    this.halt();
    this.checkpointer.stop();
    this.publisher.stop();
    this.reader.stop();
  }

  private async take(message: JsMsg): Promise<void> {
    const { lead, payloads } = this.config.opened;
    const { signal } = this.abortController;
    if (!lead.isCertain) await this.checkpointer.confirmLead(signal);
    const { value: result, blob } = await retryTransient(signal, () => payloads.open<ChunkResult>(message.data));
    // Store the new tasks that came with this result before any of it reaches the consumer.
    const born = this.isStopped ? undefined : tasksFromResult(message.seq, result);
    if (born) await this.publisher.publishChildren(born);
    if (this.isStopped) return;
    this.publisher.ran(result.split ? 0 : result.count, result.ranMs);
    this.arrived++;
    const room = this.delivery.give(message.seq, result);
    if (blob !== undefined) this.checkpointer.dropOnceStored(message.seq, blob);
    this.update();
    await room;
  }

  private update(): void {
    if (this.isStopped) return;
    this.publisher.replenish();
    this.config.changed();
  }

  private fail(error: unknown): void {
    if (!this.isStopped) this.config.failed(error);
  }
}

/** Returns the options that are sent to the hosts with the tasks. */
const taskRules = ({
  solver,
  timeout,
  maxAttempts,
  retry,
  processResult,
}: CheckedNatsPool<unknown, unknown>): Rules => ({
  solver,
  timeout: timeout as number | undefined,
  maxAttempts,
  retryAttempts: retry?.attempts ?? 1,
  retryDelayMs: retry?.delay ?? 0,
  echo: processResult !== undefined,
});
