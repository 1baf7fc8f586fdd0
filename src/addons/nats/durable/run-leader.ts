import type { StreamInfo } from '../../../base/contract/broker.js';
import type { HostRegistry } from '../controller/host-registry.js';
import type { RemoteCrew } from '../controller/remote-crew.js';
import type { RemoteHost } from '../controller/remote-host.js';
import type { ResultBudget } from '../controller/result-budget.js';
import { packetListener, readPacket } from '../protocol/packet.js';
import { standbys } from '../protocol/subjects.js';
import type { Lead } from './leader-election.js';
import { LeaderLease } from './leader-lease.js';
import type { ResumingSource } from './resuming-source.js';
import type { RunJournal } from './run-journal.js';
import { LAG_MS, type RunStore } from './run-store.js';
import { StallDetector } from './stall-detector.js';
import type { StateRecord } from './state-record.js';
import { Takeover } from './takeover.js';

/** What the consumer has taken is stored after this time. After a crash it may get the results of this time again. */
const CHECKPOINT_MS = 50;
const RENEWALS_PER_LEASE = 4;
/** Taken results are deleted from this size on: frequent purges slow a busy stream down. */
const PURGE_BYTES = 64 * 2 ** 20;
/** If less than this came between two renewals, they are deleted then. */
const QUIET_BYTES = 8 * 2 ** 20;

export interface RunLeaderConfig {
  readonly store: RunStore;
  readonly lead: Lead;
  readonly crew: RemoteCrew;
  readonly journal: RunJournal;
  readonly source: ResumingSource;
  readonly budget: ResultBudget;
}

/** The work of a controller while it leads: it reads the result stream, stores checkpoints, and frees what was taken. */
export class RunLeader {
  readonly lease: LeaderLease;
  readonly takeover: Takeover | undefined;
  readonly checkpointSoon: () => void;
  private readonly config: RunLeaderConfig;
  private readonly stalls = new StallDetector();
  private registry: HostRegistry | undefined;
  /** The result stream as it was found. */
  private found: StreamInfo | undefined;
  private unfollow: (() => void) | undefined;
  /** Messages that wait until the lead is certain again. */
  private unread: (readonly [number, Uint8Array])[] = [];
  private read = 0;
  private bytesSincePurge = 0;
  private bytesSinceTick = 0;
  private purgedBefore = 1;
  private isPurgeDue = false;
  private isWriting = false;
  private isInspecting = false;
  /** Set if another checkpoint is wanted, with what waits for it. */
  private next: (() => void)[] | undefined;
  private lastNews: Partial<StateRecord> | undefined;
  private fullMs = 0;
  /** How long packets have been missing that the server has confirmed to hosts. */
  private missingMs = 0;

  constructor(config: RunLeaderConfig) {
    const { store, lead, crew, journal, source } = config;
    const { options, timers, connector } = store;
    this.config = config;
    this.lease = new LeaderLease(store, crew.id, lead);
    this.checkpointSoon = timers.throttled(CHECKPOINT_MS, () => this.checkpoint());
    journal.resume(lead.ledger);
    const revokeClaims = (): void => crew.gate?.permits.revoke(lead.predecessors);
    this.takeover =
      lead.record.epoch > 1
        ? new Takeover(options, journal, source, () => connector.timeOfDay(), revokeClaims)
        : undefined;
    const standby = (id: string): void => {
      if (this.lastNews) return;
      this.lease.standbys.add(id);
      this.checkpoint();
    };
    store.broker.subscribe(standbys(options.name, options.run), packetListener(standby));
    const tickMs = Math.min(options.leaseTimeout / RENEWALS_PER_LEASE, 1_000);
    timers.every(tickMs, () => this.tick(tickMs));
    this.openResults();
  }

  get isStorageFull(): boolean {
    return (
      this.lease.isStorageFull ||
      this.hosts.some(({ storeFault, channel }) => storeFault === 'full' || channel.fault?.kind === 'full')
    );
  }

  /** Stores the ledger, as soon as the write before has ended. */
  checkpoint(done?: () => void): void {
    if (this.lastNews) return;
    this.next ??= [];
    if (done) this.next.push(done);
    this.write();
  }

  /** Stops, and stores a last record if there is `done`. */
  resign(news: Partial<StateRecord>, done?: () => void): void {
    this.lastNews = news;
    this.unfollow?.();
    this.next = done && [done];
    this.write();
  }

  private get hosts(): RemoteHost[] {
    return [...(this.registry?.hosts.values() ?? [])];
  }

  /** The stream exists, unless the controller before has died without it. */
  private openResults(): void {
    const { store } = this.config;
    if (this.lastNews) return;
    store.create(
      store.results,
      (info) => this.begin(info),
      (fault) => store.awaitRoom(store.results, fault, () => this.openResults()),
    );
  }

  private begin(info: StreamInfo): void {
    const { store, lead, crew, budget, source } = this.config;
    if (this.lastNews) return;
    const { runId, epoch } = lead.record;
    store.foundRoom();
    this.found = info;
    this.read = this.takeover && info.first > 0 ? info.first - 1 : info.last;
    budget.storageBytes = info.maxBytes;
    this.unfollow = store.results.follow(this.read + 1, (position, bytes) => this.receive(position, bytes));
    const run = { name: store.options.run, runId, epoch, maxPacketBytes: Math.floor(info.maxBytes / 8) };
    this.registry = crew.invite(store.broker, run, () => this.lease.isCertain);
    if (!this.takeover) source.start(lead.ledger);
    else if (this.read >= info.last) this.takeover.caughtUp();
  }

  private receive(position: number, bytes: Uint8Array): void {
    if (this.lastNews) return;
    if (this.unread.length > 0 || !this.lease.isCertain) {
      this.unread.push([position, bytes]);
      return this.checkpoint();
    }
    const { runId, epoch } = this.config.lead.record;
    const { last, maxBytes } = this.found as StreamInfo;
    if (position > Math.max(this.read, last) + 1) this.resultsAreGone();
    const packet = readPacket(bytes);
    if (packet?.session.startsWith(`${runId}.${epoch}.`)) this.registry?.receive(packet, position);
    else if (packet?.session.startsWith(`${runId}.`)) this.takeover?.receive(packet, position);
    const hasCaughtUp = this.read < last && position >= last;
    this.read = position;
    if (hasCaughtUp) this.takeover?.caughtUp();
    if (!this.lease.isStorageFull) this.fullMs = 0;
    this.bytesSincePurge += bytes.length;
    this.bytesSinceTick += bytes.length;
    this.isPurgeDue ||= this.bytesSincePurge >= Math.min(PURGE_BYTES, maxBytes / 4);
    if (this.bytesSincePurge >= maxBytes / 4) this.checkpoint();
  }

  private write(): void {
    const { next: waiting, lastNews } = this;
    if (this.isWriting || !waiting) return;
    this.isWriting = true;
    this.next = undefined;
    const { journal } = this.config;
    const { ledger } = journal;
    const floor = this.isPurgeDue && !journal.isHalted ? this.takeFloor() : 0;
    this.lease.write({ checkpoint: lastNews?.ending ? undefined : ledger.checkpoint(), ...lastNews }, () => {
      this.purge(floor);
      for (const message of this.unread.splice(0)) this.receive(...message);
      this.isWriting = false;
      for (const done of waiting) done();
      this.write();
    });
  }

  /**
   * Returns the position before which nothing is needed once the ledger is stored as it is now. The last message stays:
   * a server that is killed while it empties a stream may count from 1 again.
   */
  private takeFloor(): number {
    this.isPurgeDue = false;
    this.bytesSincePurge = 0;
    let floor = Math.min(this.read, this.config.journal.pins.oldest, this.takeover?.oldest ?? this.read);
    for (const { channel } of this.hosts) floor = Math.min(floor, channel.oldest);
    // What fills the stream may be waiting for a result that finds no room. This process has it all, and after a crash
    // its tasks run again.
    return floor <= this.purgedBefore && this.isStorageFull ? this.read : floor;
  }

  private purge(floor: number): void {
    if (floor <= this.purgedBefore || this.lastNews) return;
    this.config.store.results.purge(floor, (...[fault]) => {
      if (!fault) this.purgedBefore = Math.max(this.purgedBefore, floor);
    });
  }

  private tick(ms: number): void {
    const { store, crew, lead } = this.config;
    if (this.lastNews) return;
    this.isPurgeDue ||= this.bytesSinceTick < QUIET_BYTES;
    this.bytesSinceTick = 0;
    this.checkpoint();
    if (!this.found || !store.broker.isConnected) return;
    if (this.lease.isCertain)
      this.takeover?.waited(ms, lead.silence, (hostId) => this.registry?.hosts.has(hostId) ?? false);
    this.fullMs = this.isStorageFull ? this.fullMs + ms : 0;
    if (this.fullMs > 0) crew.engine.changed();
    if (this.fullMs < store.options.storageTimeout) return this.inspect(this.found, ms);
    const message = `nothing could be stored for ${store.options.storageTimeout} ms`;
    store.fail(this.lease.isStorageFull ? store.state : store.results, { kind: 'full', message });
  }

  /** Looks whether the result stream is still what it was, and still works. */
  private inspect({ created }: StreamInfo, ms: number): void {
    const { store } = this.config;
    if (this.isInspecting) return;
    this.isInspecting = true;
    const stored = this.hosts.map(({ channel, confirmed }) => ({ channel, confirmed }));
    store.info(store.results, (info) => {
      this.isInspecting = false;
      this.lease.heard();
      const received = this.read + this.unread.length;
      const isIntact = info?.created === created && info.first <= received + 1;
      if (!isIntact) return this.resultsAreGone();
      const symptom = this.lease.isCertain && this.stalls.check(ms, received, info, this.hosts);
      if (symptom) return store.broken(store.results, symptom);
      if (stored.every(({ channel, confirmed }) => channel.received >= confirmed)) this.missingMs = 0;
      else if (this.read >= info.last) this.missingMs += ms;
      if (this.missingMs > LAG_MS) store.lostMessages(store.results);
    });
  }

  private resultsAreGone(): void {
    const { store } = this.config;
    // A controller that has taken over deletes things, too. Then the checkpoint fails.
    this.checkpoint(() => store.deleted(store.results));
  }
}
