import { randomUUID } from 'node:crypto';
import { filter, firstValueFrom, interval, noop, type Observable, Subject, Subscription, startWith } from 'rxjs';
import { warn, warnOnce } from '#platform';
import type { PoolStatus } from '../../../base/types/pool-status.js';
import type { FetchLoop } from '../fetch-loop.js';
import type { Broker, Delivery } from './broker.js';
import { HeldChunk, type Host } from './held-chunk.js';
import { type Broadcasts, HEARTBEAT_MS, type MachineStatus } from './protocol.js';
import type { Runner } from './runner.js';

/** Fetches as many chunks as a pool can start, until it is closed. */
export class Machine implements Host {
  readonly broker: Broker;
  readonly runner: Runner;
  readonly ready: Promise<void>;
  readonly closed: Promise<void>;
  isClosing = false;
  private readonly id = randomUUID();
  private readonly chunks = new Map<string, HeldChunk>();
  /** While there is an exclusive chunk, no other is accepted. */
  private exclusive: HeldChunk | undefined;
  private readonly changed$ = new Subject<void>();
  private readonly subscriptions = new Subscription();
  private loop: FetchLoop | undefined;
  private isPaused = false;
  private resumeAt = 0;
  private failure: { readonly error: unknown } | undefined;

  constructor(broker: Broker, runner: Runner, status$: Observable<PoolStatus>, ackWait: number | undefined) {
    this.broker = broker;
    this.runner = runner;
    this.subscriptions.add(status$.subscribe((status) => this.onPoolStatus(status)));
    this.closed = this.until(() => this.isClosing).then(() => this.shutDown());
    this.ready = this.open(ackWait).catch((error) => {
      if (!this.isClosing) this.fail(error);
      return this.closed;
    });
    this.ready.catch(noop);
  }

  get ackWait(): number {
    return (this.loop as FetchLoop).ackWait;
  }

  get status(): MachineStatus {
    const { slots, tasksPerChunk, lastOutcome } = this.runner;
    const isAvailable = !this.isClosing && !this.isPaused && lastOutcome !== 'rejected';
    return {
      id: this.id,
      slots: isAvailable ? slots : 0,
      chunkSize: Math.max(1, tasksPerChunk),
      isHealthy: lastOutcome === 'result',
    };
  }

  changed(): void {
    if (this.demand() > 0) this.loop?.wake();
    this.changed$.next();
  }

  backOff(ms: number): void {
    this.resumeAt = performance.now() + ms;
    // A short pause is common with tasks that fail at random.
    if (ms <= HEARTBEAT_MS) return;
    const warning = `tasks of "${this.broker.name}" fail on this machine but succeed on others, so it fetches less often until one succeeds`;
    warnOnce('REARGUARD_UNHEALTHY_MACHINE', () => warning, this.id);
  }

  close(): void {
    this.isClosing = true;
    this.loop?.stop();
    for (const chunk of this.chunks.values()) chunk.returnUnstarted();
    this.changed();
  }

  private async open(ackWait: number | undefined): Promise<void> {
    await this.broker.open(this.fail);
    if (this.isClosing) return;
    this.broker.listen('machines', (message) => this.onBroadcast(message));
    this.announce();
    this.subscriptions.add(interval(HEARTBEAT_MS).subscribe(() => this.announce()));
    this.loop = this.broker.consume(
      ackWait,
      () => this.demand(),
      (delivery) => void this.receive(delivery),
    );
    this.loop.done.catch(this.fail);
    await this.loop.ready;
    if (ackWait !== undefined && !this.isClosing && ackWait !== this.ackWait)
      warn(`ackWait ${ackWait} has no effect: the first machine that served "${this.broker.name}" set ${this.ackWait}`);
  }

  private announce(): void {
    this.broker.broadcast('callers', this.status);
  }

  /** Returns the number of chunks to fetch. */
  private demand(): number {
    if (this.exclusive || this.isPaused || performance.now() < this.resumeAt) return 0;
    let count = this.runner.demand;
    if (count <= 0) return 0;
    for (const { phase } of this.chunks.values()) if (phase === 'claiming') count--;
    return count;
  }

  private async receive(delivery: Delivery): Promise<void> {
    const key = `${delivery.caller}.${delivery.chunk}`;
    // A publish that was retried may have stored the chunk twice.
    if (this.chunks.has(key)) return delivery.lease.ack();
    if (this.exclusive || this.isPaused) return delivery.lease.nak();
    const chunk = new HeldChunk(delivery, this);
    this.chunks.set(key, chunk);
    if (delivery.isExclusive) {
      this.exclusive = chunk;
      await this.until(() => [...this.chunks.values()].every((other) => other === chunk || !other.isBusy));
    }
    await chunk.process().catch((error) => {
      this.fail(error);
      chunk.abandon();
      delivery.lease.nak();
    });
    if (this.exclusive === chunk) this.exclusive = undefined;
    this.chunks.delete(key);
    this.changed();
  }

  private onBroadcast(message: Broadcasts['machines']): void {
    if (message.type === 'discover') return this.announce();
    for (const chunk of this.chunks.values()) {
      if (chunk.delivery.caller !== message.caller) continue;
      if (message.type === 'cancel') chunk.cancel(message.ids);
      else chunk.abandon();
    }
  }

  private onPoolStatus({ phase, paused, concurrency }: PoolStatus): void {
    this.runner.slots = concurrency;
    this.isPaused = paused;
    if (phase === 'failed' && !this.isClosing) void this.runner.poolError().then(this.fail);
    else if (phase !== 'running') this.close();
  }

  private readonly fail = (error: unknown): void => {
    this.failure ??= { error };
    this.close();
  };

  private async shutDown(): Promise<void> {
    this.subscriptions.unsubscribe();
    this.announce();
    await this.until(() => this.chunks.size === 0);
    await this.loop?.done.catch(noop);
    await this.broker.close();
    if (this.failure) throw this.failure.error;
  }

  private async until(condition: () => boolean): Promise<void> {
    await firstValueFrom(this.changed$.pipe(startWith(undefined), filter(condition)));
  }
}
