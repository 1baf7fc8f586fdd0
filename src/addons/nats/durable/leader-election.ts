import type { BrokerStream, StreamFault, StreamInfo } from '../../../base/contract/broker.js';
import { describeThrown } from '../../../base/errors/describe-thrown.js';
import { decodeError } from '../../../base/wire/decode-error.js';
import { canRead } from '../../../base/wire/serializer-sample.js';
import { RunEndedError } from '../nats-errors.js';
import { decode } from '../protocol/codec.js';
import type { Fingerprint } from '../protocol/messages.js';
import { Reassembler, readPacket, writeNotice } from '../protocol/packet.js';
import { standbys } from '../protocol/subjects.js';
import { anotherJob, warnOfWaiting } from './another-job.js';
import { HostSilence } from './host-silence.js';
import { RunLedger } from './run-ledger.js';
import { LAG_MS, RETRY_MS, type RunStore } from './run-store.js';
import { type Job, recordPackets, type StateRecord } from './state-record.js';

const POLLS_PER_LEASE = 8;

/** The lead of a run, at the moment when it was won. */
export interface Lead {
  readonly record: StateRecord;
  readonly ledger: RunLedger;
  /** The state stream; its last message is the claim. */
  readonly info: StreamInfo;
  readonly claimedAt: number;
  /** The last record of the controller before. */
  readonly previous: StateRecord | undefined;
  /** The ids of the controllers before, as far as their records are kept. */
  readonly predecessors: readonly string[];
  readonly silence: HostSilence;
}

export interface ElectionEvents {
  won(lead: Lead): void;
  /** Another controller has delivered the results of these tasks. */
  completed(input: Fingerprint): void;
  /** The run was over, or ending, before this controller came, or it had no room. Its streams are gone, so a new one can begin. */
  cleared(): void;
}

/** Waits until the lead of a run is free, and claims it. Meanwhile it follows the records of the leader. */
export class LeaderElection {
  private readonly store: RunStore;
  private readonly id: string;
  private readonly job: Job;
  private readonly events: ElectionEvents;
  private readonly ledger = new RunLedger();
  private readonly reassembler = new Reassembler();
  private readonly silence: HostSilence;
  private readonly predecessors = new Set<string>();
  /** The stream as it was found. */
  private found: StreamInfo | undefined;
  private record: StateRecord | undefined;
  private read = 0;
  private silentMs = 0;
  private claimedAt: number | undefined;
  /** Set if a new run has found no room for its results. */
  private noRoom: StreamFault | undefined;
  private isReleasing = false;
  private isOver = false;
  private hasWarned = false;
  private withdrawn: (() => void) | undefined;
  private unfollow: (() => void) | undefined;

  constructor(store: RunStore, id: string, job: Job, events: ElectionEvents) {
    this.store = store;
    this.id = id;
    this.job = job;
    this.events = events;
    this.silence = new HostSilence(store);
    store.create(
      store.state,
      (info) => this.reserve(info),
      (fault) => this.startOver(store.state, fault),
    );
  }

  /** Gives up. A stream that was just created for a new run must not stay behind, so that claim goes on, and `won` may follow. */
  withdraw(done: () => void): void {
    this.withdrawn = done;
    if (!this.isReleasing && (this.isOver || this.unfollow)) this.leave();
  }

  /** A new run needs both streams before it begins. */
  private reserve(found: StreamInfo): void {
    const { store } = this;
    this.found = found;
    if (found.last > 0) return this.decide(found);
    const goOn = (fault?: StreamFault): void => {
      // The claim is made even without room: only its winner may delete the state.
      this.noRoom = fault;
      store.info(store.state, (info) => this.decide(info));
    };
    store.create(store.results, () => goOn(), goOn);
  }

  /** Gives back the room of a run that cannot begin. Runs that each kept one stream would wait for each other. */
  private release(stream: BrokerStream, fault: StreamFault): void {
    this.isReleasing = true;
    this.clear(this.found as StreamInfo, () => this.startOver(stream, fault));
  }

  private startOver(stream: BrokerStream, fault: StreamFault): void {
    this.isReleasing = false;
    if (this.withdrawn) return this.leave();
    this.stop();
    const { store, found, events } = this;
    if (stream === store.results && store.shrinkState(found as StreamInfo)) events.cleared();
    else store.awaitRoom(stream, fault, events.cleared);
  }

  private leave(): void {
    this.stop();
    this.withdrawn?.();
  }

  private stop(): void {
    this.isOver = true;
    this.silence.stop();
    this.unfollow?.();
  }

  private poll(ms: number): void {
    const { store } = this;
    if (this.isOver) return;
    if (this.withdrawn) return this.leave();
    this.unfollow ??= store.state.follow(1, (sequence, bytes) => this.receive(sequence, bytes));
    store.timers.after(ms, () => {
      this.silentMs += ms;
      store.info(store.state, (info) => this.decide(info));
    });
  }

  private decide(info: StreamInfo | undefined): void {
    const { store, record, events } = this;
    const { name, run, leaseTimeout } = store.options;
    if (this.isOver) return;
    if (!info || info.created !== this.found?.created) {
      this.stop();
      if (!record?.standbys.includes(this.id)) return events.cleared();
      return store.failed(
        new RunEndedError(
          `the run that this controller waited for is gone, and it is unknown how it ended: ${store.state.name} was deleted`,
        ),
      );
    }
    const isEmpty = info.first === 0 || info.first > info.last;
    const isRead = isEmpty || this.read >= info.last;
    if (!isRead && this.silentMs > (record?.leaseMs ?? 0) + LAG_MS) return store.broken(store.state, 'cannot be read');
    const isFree = info.last === 0 || (isRead && this.silentMs >= (record?.leaseMs ?? leaseTimeout));
    const { difference } = this;
    if (!isFree) {
      if (difference && isRead && !record?.ending && !this.hasWarned) {
        this.hasWarned = true;
        warnOfWaiting(store, difference);
      }
      if (record && !difference && !record.standbys.includes(this.id))
        store.broker.publish(standbys(name, run), writeNotice(this.id));
      return this.poll(record && !record.ending ? leaseTimeout / POLLS_PER_LEASE : RETRY_MS / 5);
    }
    if (!record?.ending && difference) {
      this.stop();
      return store.failed(anotherJob(store, difference));
    }
    if (!record?.ending) return this.claim(info);
    const { error, input } = record.ending;
    // The last leader died before it had cleaned up.
    this.clear(info, error || difference ? events.cleared : () => events.completed(input));
  }

  /** Says why the run is another job, as far as that is known without reading the scheduler. */
  private get difference(): string | undefined {
    const { version, serializer } = this.store.options;
    const { solver, sample, list = this.job.list } = this.record?.job ?? this.job;
    if (solver !== this.job.solver) return `its option solver is ${solver ?? 'not given'}`;
    if (this.record && !canRead(serializer, sample, 'pool')) return 'its option serializer differs';
    if (list !== (this.job.list ?? list)) return 'it has another list of tasks';
    const other = [...this.ledger.versions].find((each) => each !== (version ?? each));
    return other && `it was served by workers of the version ${other}, and the option version asks for ${version}`;
  }

  private clear({ created }: StreamInfo, done: () => void): void {
    this.stop();
    this.store.delete(created, done);
  }

  private claim(info: StreamInfo): void {
    const { store, id } = this;
    const { runId = store.connector.uniqueId(), epoch = 0, standbys = [], job = this.job } = this.record ?? {};
    const others = standbys.filter((each) => each !== id);
    const record = { runId, epoch: epoch + 1, job, leaseMs: store.options.leaseTimeout, standbys: others };
    const [packet] = recordPackets(record, id, info.last, store.broker.maxMessageBytes);
    this.claimedAt ??= store.connector.clock.now();
    store.appendState(packet as Uint8Array, info.last, (...[fault, sequence]) => {
      if (this.isOver) return;
      if (!fault) this.win(record, sequence);
      else if (fault.kind === 'full' && info.last === 0) this.release(store.state, fault);
      else if (fault.kind === 'full') store.awaitRoom(store.state, fault, () => this.poll(0));
      else if (fault.kind === 'refused') store.fail(store.state, fault);
      else if (fault.kind === 'damaged') this.clear(info, this.events.cleared);
      // If only the reply was lost, the claim is read back.
      else this.poll(RETRY_MS / 5);
    });
  }

  private win(record: StateRecord, last: number): void {
    const { ledger, noRoom, claimedAt = 0 } = this;
    if (noRoom && record.epoch === 1) return this.release(this.store.results, noRoom);
    this.stop();
    this.events.won({
      record,
      previous: this.record,
      predecessors: [...this.predecessors],
      silence: this.silence,
      ledger,
      claimedAt,
      info: { ...(this.found as StreamInfo), last },
    });
  }

  private receive(sequence: number, bytes: Uint8Array): void {
    const packet = readPacket(bytes);
    this.read = sequence;
    this.silentMs = 0;
    if (!packet || this.isOver) return;
    this.reassembler.add(packet, sequence, (whole) => {
      const record = decode(whole) as StateRecord;
      if (packet.session === this.id) return this.win(record, sequence);
      this.record = record;
      this.predecessors.add(packet.session);
      if (sequence > (this.found?.last ?? 0)) this.silence.restart();
      if (record.checkpoint) {
        this.ledger.apply(record.checkpoint);
        this.store.foundRoom();
      }
      if (record.ending) this.ended(record, sequence);
    });
  }

  private ended({ ending, standbys, leaseMs }: StateRecord, sequence: number): void {
    const hasWaited = standbys.includes(this.id) || (!ending?.error && sequence > (this.found?.last ?? 0));
    if (!ending || !hasWaited || this.difference) return;
    this.stop();
    // Longer than a new controller waits, so that the two do not delete at the same time.
    const patienceMs = 2 * leaseMs;
    if (!ending.error) return this.awaitCleanUp(patienceMs, () => this.events.completed(ending.input));
    const cause = decodeError(ending.error);
    const message = `the run has ended early in the controller that led it: ${describeThrown(cause)}`;
    this.store.failed(new RunEndedError(message, { cause }));
  }

  /** Deletes the streams if the leader has not after `ms`. The next run would take their ending for its own. */
  private awaitCleanUp(ms: number, done: () => void): void {
    const { store } = this;
    const { created } = this.found as StreamInfo;
    if (ms <= 0) return store.delete(created, done);
    store.info(store.state, (info) =>
      info?.created === created ? store.timers.after(RETRY_MS, () => this.awaitCleanUp(ms - RETRY_MS, done)) : done(),
    );
  }
}
