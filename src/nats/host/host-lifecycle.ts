/// <reference lib="esnext.disposable" preserve="true" />
import { type Observable, Subject } from 'rxjs';
import type { LogLine } from '../../contract/log-line.js';
import type { Quorum } from '../../contract/quorum.js';
import type { PoolCore } from '../../pool/pool-types.js';
import { statusStream } from '../../pool/status/status-stream.js';
import { asConnectionError, ConnectionError } from '../nats-errors.js';
import type { NatsConnect } from '../options/nats-options.js';
import { type Connected, connected } from '../store/connect.js';
import { onConnectionClosed, onConnectionEvents } from '../store/connection-events.js';
import type { Subjects } from '../store/subjects.js';
import { isMissing } from '../store/transient-errors.js';
import { untilRunIsThere } from './await-run.js';
import type { HostPhase, HostStatus, WorkerHost } from './host-types.js';
import { ChunkConsumer } from './serve-run.js';

export interface HostLifecycleConfig {
  readonly connection: NatsConnect;
  readonly name: string;
  readonly names: Subjects;
  readonly host: string;
  readonly slots: number;
  readonly core: PoolCore;
}

/** A host, from connecting to leaving. */
export class HostLifecycle implements WorkerHost {
  readonly host: string;
  readonly status$: Observable<HostStatus>;
  readonly quorum$: Observable<Quorum>;
  readonly logs$: Observable<LogLine>;
  readonly closed: Promise<void>;
  phase: HostPhase = 'connecting';
  readonly changed$: Subject<void> = new Subject();
  private readonly config: HostLifecycleConfig;
  private readonly abortController = new AbortController();
  private consumer: ChunkConsumer | undefined;
  private connection: Connected | undefined;
  private unsubscribe: (() => void) | undefined;
  /** Ends the host. Only the first call has an effect, so it decides how `closed` settles. */
  private end: (how: 'closed' | 'over' | { readonly reason: unknown } | { readonly error: unknown }) => void = () =>
    undefined;

  constructor(config: HostLifecycleConfig) {
    const { core, host } = config;
    this.config = config;
    this.host = host;
    this.quorum$ = core.quorum$;
    this.logs$ = core.logs$;
    this.status$ = statusStream(this);
    core.changed$.subscribe(() => {
      const refused = core.phase === 'failed' ? core.refusal() : undefined;
      if (refused) this.end({ error: refused.error });
      this.changed$.next();
    });
    const ended = new Promise<Parameters<typeof this.end>[0]>((resolve) => {
      this.end = resolve;
    });
    this.closed = this.run(ended);
    // Avoids an unhandled rejection if the caller never uses `closed`.
    this.closed.catch(() => undefined);
  }

  status(): HostStatus {
    const { phase, host, consumer } = this;
    const { slots, core } = this.config;
    const { done, failed, duplicates, busyMs } = consumer?.counts ?? { done: 0, failed: 0, duplicates: 0, busyMs: 0 };
    const { lostWorkers } = core.status();
    return { phase, host, slots, held: consumer?.inHand ?? 0, done, failed, duplicates, busyMs, lostWorkers };
  }

  close(): Promise<void> {
    this.end('closed');
    return this.closed;
  }

  terminate(reason: unknown = new DOMException('the host was terminated', 'AbortError')): Promise<void> {
    this.end({ reason });
    this.consumer?.abandon().catch(() => undefined);
    return this.closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async run(ended: Promise<Parameters<typeof this.end>[0]>): Promise<void> {
    const serving = this.serve().catch((error: unknown) =>
      this.end({ error: asConnectionError(error, 'the host cannot serve') }),
    );
    const how = await ended;
    this.abortController.abort();
    this.setPhase('leaving');
    let failure = typeof how === 'object' && 'error' in how ? how : undefined;
    const reason = typeof how === 'object' ? ('reason' in how ? how.reason : how.error) : undefined;
    await serving;
    const { consumer } = this;
    if (how === 'closed') await consumer?.leave();
    else await consumer?.abandon();
    const crewFailure = await this.stopCrew(how === 'closed' || how === 'over' ? undefined : { reason });
    failure ??= crewFailure;
    await consumer?.end();
    this.unsubscribe?.();
    await this.connection?.leave();
    this.setPhase(failure ? 'failed' : 'stopped');
    if (failure) throw failure.error;
  }

  /** Stops the crew: at once if `termination` is given or tasks are still in flight, else in order. Resolves with the error of a failed teardown. */
  private stopCrew(
    termination: { readonly reason: unknown } | undefined,
  ): Promise<{ readonly error: unknown } | undefined> {
    const { core } = this.config;
    return new Promise((resolve) => {
      if (termination) core.terminate(termination.reason, false, () => resolve(undefined));
      else if ((this.consumer?.inHand ?? 0) > 0) {
        core.terminate(new DOMException('the run is over', 'AbortError'), false, () => resolve(undefined));
      } else core.close(resolve);
    });
  }

  private async serve(): Promise<void> {
    const { signal } = this.abortController;
    const { connection, name, names, host, slots, core } = this.config;
    this.connection = await connected(connection, `rearguard ${name} host ${host}`, signal);
    if (signal.aborted) return;
    onConnectionClosed(this.connection.nc, signal, (error) => this.end({ error }));
    this.unsubscribe = onConnectionEvents(this.connection.nc, { refused: (error) => this.inboxRefused(error) });
    this.setPhase('waiting');
    const ackWaitMs = await untilRunIsThere(this.connection.nc, names, signal);
    if (ackWaitMs === undefined) return;
    this.setPhase('serving');
    this.consumer = new ChunkConsumer({ connection: this.connection, names, host, slots, core }, ackWaitMs, {
      changed: () => this.changed$.next(),
      over: () => this.end('over'),
      failed: (error) => this.end({ error: asConnectionError(error, 'the host cannot serve') }),
    });
    try {
      await this.consumer.begin();
    } catch (error) {
      // The run ended while the host was joining it.
      if (isMissing(error)) this.end('over');
      else throw error;
    }
  }

  /** Ends the host if it may not subscribe to its inbox. Without replies, every request would only time out. */
  private inboxRefused(cause: Error): void {
    const inbox = this.connection?.inboxPrefix ?? '_INBOX';
    if (!cause.message.includes(`Subscription to "${inbox}.`)) return;
    const why = `the server lets nobody listen to "${inbox}.>" here: give connection the inboxPrefix that is permitted`;
    this.end({ error: new ConnectionError(why, { cause }) });
  }

  private setPhase(phase: HostPhase): void {
    this.phase = phase;
    this.changed$.next();
  }
}
