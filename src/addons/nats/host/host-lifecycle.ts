/// <reference lib="esnext.disposable" preserve="true" />
import { type Observable, Subject } from 'rxjs';
import type { Broker, Connector } from '../../../base/contract/broker.js';
import type { LogLine } from '../../../base/contract/log-line.js';
import type { Observer } from '../../../base/contract/pool-observer.js';
import type { HostDetails, HostPhase, HostStatus } from '../../../base/contract/pool-status.js';
import type { Quorum } from '../../../base/contract/quorum.js';
import { describeThrown } from '../../../base/errors/describe-thrown.js';
import { TeardownError } from '../../../base/errors/error-classes.js';
import type { PrintedBy } from '../../../platform/platform-types.js';
import { type Ending, statusStream } from '../../../pool/extension.js';
import { RunDeletedError } from '../nats-errors.js';
import type { CheckedHost } from '../options/check-nats-options.js';
import { Mailbox } from '../protocol/mailbox.js';
import { type ControllerNotice, type HostNotice, INHERITED, type Parting, type Terms } from '../protocol/messages.js';
import { type Packet, packetListener, writeNotice } from '../protocol/packet.js';
import { silenceAfterOutage } from '../protocol/server-outages.js';
import { allControllers, allHosts, oneHost, requestsTo, sessionId, streamOfRun } from '../protocol/subjects.js';
import { Timers } from '../protocol/timers.js';
import { versionWarning } from '../protocol/version-warning.js';
import { BroadcastHistory } from './broadcast-history.js';
import { DeletedRunDetector } from './deleted-run-detector.js';
import { HostCrew } from './host-crew.js';
import { batchesOf, batchOfLease, openIn } from './host-model.js';
import { HostSession } from './host-session.js';
import type { WorkerHost } from './host-types.js';

/** A host, from connecting to leaving. */
export class HostLifecycle implements WorkerHost {
  readonly host: string;
  readonly status$: Observable<HostStatus>;
  readonly quorum$: Observable<Quorum>;
  readonly logs$: Observable<LogLine>;
  readonly closed: Promise<void>;
  readonly changed$: Subject<void> = new Subject();
  private readonly options: CheckedHost;
  private readonly connector: Connector;
  /** Unlike the name, it is new after each start. */
  private readonly hostId: string;
  private readonly crew: HostCrew;
  private readonly broadcasts: BroadcastHistory;
  private readonly sessions = new Map<string, HostSession>();
  private readonly disconnect: (done: () => void) => void;
  private readonly timers: Timers;
  private watch: DeletedRunDetector | undefined;
  /** Open while it has sessions, so that an idle host has no timer. */
  private mailbox: Mailbox | undefined;
  private broker: Broker | undefined;
  private serial = 0;
  private stage: 'open' | 'leaving' | 'disconnecting' | 'gone' = 'open';
  private isTerminated = false;
  private failure: Ending;
  private settle: () => void = () => undefined;

  constructor(options: CheckedHost, host: string, connector: Connector) {
    this.options = options;
    this.host = host;
    this.connector = connector;
    this.timers = new Timers(connector.clock);
    this.hostId = connector.uniqueId();
    this.crew = new HostCrew(options, {
      printed: (line, by) => this.forward(line, by),
      ready: () => this.announce(),
      out: (error) => this.standAside(error),
      // It joins again at the next invitation, with its new version.
      versionChanged: () => {
        for (const session of [...this.sessions.values()]) session.leave();
      },
      changed: () => this.update(),
      failed: (error) => this.fail(error),
    });
    this.broadcasts = new BroadcastHistory(this.crew.crew, this.timers);
    this.quorum$ = this.crew.membership.quorum$;
    this.logs$ = this.crew.logs$.asObservable();
    this.status$ = statusStream(this);
    this.closed = new Promise((resolve, reject) => {
      this.settle = () => (this.failure ? reject(this.failure.error) : resolve());
    });
    // Avoids an unhandled rejection if the caller never uses `closed`.
    this.closed.catch(() => undefined);
    this.disconnect = connector.connect({
      role: 'host',
      pool: options.name,
      name: host,
      connected: (broker) => this.listen(broker),
      reconnected: () => this.reconnected(),
      failed: (error) => this.cutOff(error),
    });
    this.crew.crew.start();
    this.crew.update();
  }

  get phase(): HostPhase {
    if (this.stage === 'gone') return this.failure ? 'failed' : 'stopped';
    if (this.stage !== 'open') return 'leaving';
    if (!this.broker || !this.hasWorkers) return 'connecting';
    return this.sessions.size > 0 ? 'serving' : 'waiting';
  }

  status(): HostStatus {
    const { phase, host, crew, sessions } = this;
    return { phase, host, controllers: sessions.size, ...crew.counts, ...this.details() };
  }

  close(): Promise<void> {
    return this.leave(undefined);
  }

  terminate(reason: unknown = 'the host was terminated'): Promise<void> {
    this.isTerminated = true;
    return this.leave(typeof reason === 'string' ? reason : describeThrown(reason));
  }

  /** For the command, which knows of signals. */
  observe({ doubt }: Observer): () => void {
    const { answers } = this.crew;
    answers.doubt = doubt;
    return () => (answers.doubt = undefined);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private get hasWorkers(): boolean {
    return this.crew.isReady && !this.crew.isOut;
  }

  private details(): HostDetails {
    const { relay, membership, clock } = this.crew;
    const { labels, slots } = this.options;
    const batches = [...relay.scheduler.active].flatMap(batchesOf);
    const held = openIn(batches);
    const oldestMs = batches.reduce((most, { arrivedAt }) => Math.max(most, clock.now() - arrivedAt), 0);
    return { labels, slots, held, oldestMs, workers: membership.workerStatus() };
  }

  private listen(broker: Broker): void {
    const { name } = this.options;
    const listener = packetListener<ControllerNotice>((notice) => this.noticed(notice), versionWarning(name));
    this.broker = broker;
    broker.subscribe(allHosts(name), listener);
    broker.subscribe(oneHost(name, this.hostId), listener);
    this.announce();
    this.update();
  }

  private reconnected(): void {
    for (const session of this.sessions.values()) session.silentMs = silenceAfterOutage(session.terms.ackWait);
    this.watch?.reconnected();
    this.announce();
  }

  private announce(): void {
    const notice = writeNotice<HostNotice>({ type: 'available', hostId: this.hostId });
    if (this.hasWorkers) this.broker?.publish(allControllers(this.options.name), notice);
  }

  private received(packet: Packet, position: number): void {
    const session = this.sessions.get(packet.session);
    if (!session) return;
    session.silentMs = 0;
    session.channel.receive(packet, position);
    this.crew.update();
  }

  private noticed(notice: ControllerNotice): void {
    if (notice.type === 'expired') return this.sessions.get(notice.session)?.drop('the host was taken for dead');
    const { terms } = notice;
    if (this.options.run !== undefined && terms.run?.name !== this.options.run) return;
    const all = [...this.sessions.values()];
    const own = all.find((each) => each.terms.controller === terms.controller);
    const ofRun = terms.run && all.find((each) => each.terms.run?.runId === terms.run?.runId && each.isInheritable);
    // A controller that was replaced has no say.
    if ((ofRun?.terms.run?.epoch ?? 0) > (terms.run?.epoch ?? 0)) return;
    if (notice.type === 'part') {
      if (own && notice.parting.how === 'over') return own.endSoon();
      return this.parted(terms, own ?? ofRun, notice.parting);
    }
    this.watchRun();
    if (own) own.silentMs = 0;
    else if (ofRun || (this.hasWorkers && this.stage === 'open')) this.join(terms, ofRun);
  }

  private join(terms: Terms, predecessor: HostSession | undefined): void {
    const { options, connector, crew, hostId, sessions } = this;
    const id = sessionId({ runId: '', epoch: 0, ...terms.run, hostId }, ++this.serial);
    if (predecessor) sessions.delete(predecessor.id);
    const host = {
      broker: this.broker as Broker,
      clock: connector.clock,
      pool: options.name,
      name: this.host,
      slots: options.slots,
      crew,
      broadcasts: this.broadcasts,
      details: () => this.details(),
      closed: () => {
        if (!sessions.delete(id)) return;
        this.broadcasts.forgetLater(terms.controller);
        if (sessions.size === 0) {
          this.mailbox?.close();
          this.mailbox = undefined;
        }
        this.update();
      },
      over: () => this.parted(terms, sessions.get(id), { how: 'over' }),
      failed: (error: unknown) => this.cutOff(error),
    };
    const session = new HostSession(host, id, terms, predecessor);
    sessions.set(id, session);
    // A controller invites only when the stream exists.
    this.mailbox ??= new Mailbox({
      stream: requestsTo(host.broker, options.name, hostId),
      clock: connector.clock,
      receive: (packet, position) => this.received(packet, position),
    });
    if (this.stage !== 'open' || crew.isOut) session.leave();
    crew.update();
  }

  private parted(terms: Terms, session: HostSession | undefined, parting: Parting): void {
    this.broadcasts.forget(terms.controller);
    if (parting.how === 'kept') return session?.notify({ type: 'parted', session: session.id });
    session?.drop('the controller has ended its work');
    const error = parting.how === 'deleted' ? new RunDeletedError(parting.message) : undefined;
    if (this.options.run !== undefined || (error && session)) this.leaveAfterRun(error);
  }

  private watchRun(): void {
    const { name, run } = this.options;
    if (run === undefined) return;
    this.watch ??= new DeletedRunDetector(
      streamOfRun(this.broker as Broker, name, run, 'results'),
      this.timers,
      (error) => {
        if (this.stage !== 'open') return;
        for (const session of [...this.sessions.values()]) session.drop('the run is over');
        this.leaveAfterRun(error);
      },
    );
    this.watch.invited();
  }

  private leaveAfterRun(error: RunDeletedError | undefined): void {
    this.failure ??= error && { error };
    void this.close();
  }

  /** Sends a line to the controller whose task has printed it, or to all if no task has. */
  private forward(line: LogLine, { lease, attempt }: PrintedBy): void {
    const worker = this.crew.relay.scheduler.workers.get(line.workerId);
    const slot = worker && lease !== undefined ? batchOfLease(worker, lease)?.slot : undefined;
    // The id that an earlier controller gave a task means another task now.
    const told = slot?.id === INHERITED ? { ...line, taskId: undefined } : line;
    for (const session of this.sessions.values())
      if (lease === undefined || session === slot?.tenant) session.logs?.forward(told, attempt);
  }

  private cutOff(error: unknown): void {
    this.fail(error);
    for (const session of [...this.sessions.values()]) session.drop('the host has lost its server');
  }

  private fail(error: unknown): void {
    if (error instanceof TeardownError && this.isTerminated) return;
    const reason = describeThrown(error);
    if (!this.failure) this.tellFailure(reason);
    this.failure ??= { error };
    void this.leave(reason);
  }

  /** Gives its tasks back and leaves its controllers. It joins them again when it has a worker. */
  private standAside(error: unknown): void {
    this.tellFailure(`${describeThrown(error)}. It keeps trying`);
    for (const session of [...this.sessions.values()]) session.leave();
  }

  /** Uses notices, because the failure may be that nothing can be stored. */
  private tellFailure(reason: string): void {
    for (const each of this.sessions.values()) {
      const isByBroadcast =
        reason.includes('failed in onBroadcast') && this.broadcasts.isOnlySender(each.terms.controller);
      each.notify({ type: 'failed', session: each.id, reason, isByBroadcast });
    }
  }

  private leave(why: string | undefined): Promise<void> {
    if (this.stage === 'open') this.stage = 'leaving';
    for (const session of [...this.sessions.values()]) session.leave(why);
    this.update();
    return this.closed;
  }

  private update(): void {
    const { crew, relay, logs$ } = this.crew;
    for (const session of this.sessions.values()) session.update();
    if (this.changed$.observed) this.changed$.next();
    if (this.stage !== 'leaving' || this.sessions.size > 0) return;
    if (!crew.isStopping) crew.stop();
    if (!crew.isEmpty || this.stage !== 'leaving') return;
    this.stage = 'disconnecting';
    relay.stopTimers();
    this.timers.stop();
    this.disconnect(() => {
      this.stage = 'gone';
      logs$.complete();
      this.changed$.next();
      this.settle();
    });
  }
}
