import type { Broker, Connector } from '../../../base/contract/broker.js';
import type { OpenSource } from '../../../base/contract/source.js';
import { OptionError, PoolClosedError } from '../../../base/errors/error-classes.js';
import { sampleOf } from '../../../base/wire/serializer-sample.js';
import {
  DEFAULT_BYTES,
  type Destination,
  type Ending,
  type FeedHandle,
  type MakeSink,
  makeSink,
  type RunCore,
  type SinkEvents,
  streamFrom,
} from '../../../pool/extension.js';
import type { JournalPort } from '../controller/journal-port.js';
import { RemoteCrew } from '../controller/remote-crew.js';
import { ResultBudget } from '../controller/result-budget.js';
import { ConnectionError, ReplacedError, RunDeletedError } from '../nats-errors.js';
import type { CheckedRun } from '../options/check-nats-options.js';
import { INHERITED } from '../protocol/messages.js';
import { anotherJob, warnOfResuming } from './another-job.js';
import { endRun } from './end-run.js';
import { TaskHashes } from './fingerprint.js';
import { type Lead, LeaderElection } from './leader-election.js';
import { ReceiptSink } from './receipt-sink.js';
import { ResumingSource } from './resuming-source.js';
import { RunJournal } from './run-journal.js';
import { RunLeader } from './run-leader.js';
import { RunStore } from './run-store.js';
import { waitOutRates } from './wait-out-rates.js';

/** One run of `natsPool` in one controller: an ordinary pool, with hosts for its crew and its journal on the server. */
export class DurableRun {
  private readonly options: CheckedRun;
  private readonly connector: Connector;
  private readonly crew: RemoteCrew;
  private readonly journal: RunJournal;
  private readonly budget: ResultBudget;
  private readonly hashes: TaskHashes;
  private source: ResumingSource | undefined;
  private sinkEvents: SinkEvents | undefined;
  private store: RunStore | undefined;
  private election: LeaderElection | undefined;
  private leading: { readonly leader: RunLeader; readonly lead: Lead } | undefined;
  /** What went wrong with the server, the lead or the streams. */
  private fault: Ending;
  private isCutOff = false;
  /** The run was drained before the end of its scheduler. */
  private isCutShort = false;
  /** Set once the run is ending here: cuts that short. */
  private hurry: (() => void) | undefined;
  private endWhenWon: (() => void) | undefined;

  constructor(options: CheckedRun, connector: Connector) {
    this.options = options;
    this.connector = connector;
    this.hashes = new TaskHashes(options);
    const dispatcher = () => this.crew.engine.stages.dispatcher;
    this.budget = new ResultBudget({
      resultCapacity: options.resultCapacity,
      queueBytes: options.queueBytes ?? DEFAULT_BYTES,
      isOrdered: options.ordered,
      slots: () => dispatcher().state.addedSlots,
      feed: () => [...dispatcher().state.feeds.values()][0],
      withhold(count) {
        for (const { id } of dispatcher().state.feeds.values())
          dispatcher().apply({ type: 'withheld', feed: id, count });
      },
    });
    this.journal = new RunJournal({
      options,
      budget: this.budget,
      timeOfDay: () => connector.timeOfDay(),
      changed: () => this.leading?.leader.checkpointSoon(),
    });
    this.crew = new RemoteCrew(options, connector, {
      journal: this.port(),
      connected: (broker) => this.connected(broker),
      // Hosts stay until it is known how the run ends.
      stopped: () => undefined,
      failed: (error) => {
        this.isCutOff = true;
        this.fail(error);
      },
    });
    this.crew.engine.observe({ retried: (task, _, afterMs) => this.journal.noteAttempts(task, afterMs) });
  }

  /** The pool. To drain it means to finish the tasks that earlier controllers have taken, too. */
  get core(): RunCore {
    const { engine } = this.crew;
    return {
      get phase() {
        return engine.phase;
      },
      quorum$: engine.quorum$,
      changed$: engine.changed$,
      logs$: engine.logs$,
      status: () => engine.status(),
      measure: () => engine.measure(),
      observe: (observer) => engine.observe(observer),
      pause: () => engine.pause(),
      resume: () => engine.resume(),
      giveUp: (early) => engine.giveUp(early),
      terminate: (...how) => engine.terminate(...how),
      close: (done, early) => {
        const close = (): void => {
          this.isCutShort ||= early !== undefined && !this.source?.isSpent();
          engine.close(done, early);
        };
        if (!early?.isWanted || !this.leading?.leader.takeover) return close();
        engine.resume();
        this.source?.whenCaughtUp(close);
      },
    };
  }

  start(open: OpenSource<unknown>, to: Destination & { wanted: 'values' }): FeedHandle {
    const { options, journal } = this;
    const { scheduler, ordered: isOrdered } = options;
    const request = streamFrom(open, options)(to);
    const make: MakeSink = (target, options, events) => makeSink(target, options, to.inContext, events);
    return this.crew.engine.feed({
      ...request,
      open: (sink, patience) => {
        const canSeek = typeof scheduler === 'function' && scheduler.length > 0;
        const source = new ResumingSource({
          open: request.open,
          sink,
          patience,
          canSeek,
          isOrdered,
          serializer: options.serializer,
          hashOf: (number, task) => this.hashes.of(number, task),
          refuse: (why) => this.refuse(why),
          recognized: (ledger, isOver) => warnOfResuming(this.store as RunStore, ledger, isOver),
        });
        this.source = source;
        // It may be hot, and must miss nothing while the controller connects.
        if (!canSeek) source.openAt(0);
        return source;
      },
      adopt: (task) => journal.adopt(task),
      sink: (events) => {
        this.sinkEvents = events;
        return new ReceiptSink(journal, make, to.consumer, options, events);
      },
      ended: (ending) => {
        this.end(ending);
        to.ended(ending);
      },
    });
  }

  private port(): JournalPort {
    const { journal } = this;
    return {
      keepsTasks: () => this.isKept,
      versions: () => journal.ledger.versions,
      admit: (hostId, joined, admitted) => {
        journal.ledger.hosts.add(hostId);
        this.leading?.leader.checkpoint(admitted);
        this.leading?.leader.takeover?.joined(hostId, joined);
      },
      hostGone: (hostId) => {
        journal.ledger.hosts.delete(hostId);
        this.leading?.leader.takeover?.hostGone(hostId);
      },
      leasing: (tasks) => journal.leasing(tasks),
      answered: (answer, bytes, position) => {
        journal.pins.moveTo(position);
        if (answer.slot !== INHERITED) return journal.answered(answer, bytes);
        this.leading?.leader.takeover?.answered(answer);
        return answer;
      },
      describe: (status) => ({
        ...journal.describe(status, this.leading?.leader.takeover),
        storageFull: Boolean(this.store?.isWaitingForRoom || this.leading?.leader.isStorageFull),
      }),
    };
  }

  /** Whether the run goes on without this controller if that ends early. */
  private get isKept(): boolean {
    const error = this.fault?.error;
    if (error instanceof RunDeletedError) return false;
    return (
      this.options.whenLeft === 'keep' ||
      [ReplacedError, ConnectionError, OptionError].some((kind) => error instanceof kind)
    );
  }

  private connected(broker: Broker): void {
    const changed = (): void => this.crew.engine.changed();
    this.store = new RunStore(broker, this.connector, this.options, (error) => this.fail(error), changed);
    this.elect(this.store);
  }

  private elect(store: RunStore): void {
    const { crew, journal, budget, source, options } = this;
    if (this.hurry || !source) return;
    const job = { solver: options.solver, sample: sampleOf(options.serializer, 'pool'), list: this.hashes.list };
    this.election = new LeaderElection(store, crew.id, job, {
      cleared: () => this.elect(store),
      completed: (input) => source.confirm(input),
      won: (lead) => {
        if (lead.previous) waitOutRates(store, crew.engine.stages.dispatcher, lead.previous);
        this.leading = { lead, leader: new RunLeader({ store, lead, crew, journal, source, budget }) };
        if (this.endWhenWon) this.endWhenWon();
        else if (lead.record.epoch > 1 && !isRepeatable(options)) this.fail(cannotResume(options));
        else if (lead.previous) crew.engine.changed();
      },
    });
  }

  private refuse(why: string): void {
    const takeover = this.leading?.leader.takeover;
    // The hosts of this controller have served nothing.
    if (takeover) takeover.ledger.versions = takeover.versions;
    this.fail(anotherJob(this.store as RunStore, why));
  }

  private fail(error: unknown): void {
    if (this.hurry) return this.hurry();
    this.fault ??= { error };
    this.sinkEvents?.fatal(error);
  }

  private end(ending: Ending): void {
    const { crew, store, leading, fault } = this;
    const close = (): void => {
      store?.timers.stop();
      crew.close();
    };
    this.hurry = close;
    if (!store || (!leading && (fault || !this.election))) return close();
    if (!leading) {
      this.endWhenWon = () => this.end(ending);
      store.timers.after(this.options.leaseTimeout, close);
      return this.election?.withdraw(close);
    }
    const { isCutOff, isCutShort } = this;
    // A drained run completes for its own subscribers. Other controllers must not take that part for the whole.
    const recorded =
      ending ??
      (isCutShort ? { error: new PoolClosedError('it was drained before the end of its scheduler') } : undefined);
    const isKept = this.isKept && (ending !== undefined || (isCutShort && isRepeatable(this.options)));
    this.hurry = endRun({ store, crew, ...leading, ending: recorded, fault, isCutOff, isKept }, close);
  }
}

/** Whether the scheduler gives the same tasks when it is started again, as far as that can be seen. */
const isRepeatable = ({ scheduler, overflow }: CheckedRun): boolean =>
  (typeof scheduler === 'function' || Symbol.iterator in Object(scheduler)) && !overflow.strategy?.startsWith('drop');

function cannotResume({ scheduler, run }: CheckedRun): OptionError {
  const what = 'an array, or a function (from) => … that makes the same tasks again, and overflow must drop none';
  const message = `the run "${run}" was begun by another controller. To go on with it, scheduler must be ${what}. To begin anew, give run another name`;
  return new OptionError('scheduler', scheduler, message);
}
