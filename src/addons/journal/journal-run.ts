import { warn } from '#platform';
import type { FailedAttempt } from '../../base/contract/outcome.js';
import type { OpenSource, Restored } from '../../base/contract/source.js';
import type { StreamId, Task } from '../../base/contract/task.js';
import { estimateBytes } from '../../base/serialization/estimate-bytes.js';
import type { Serializer } from '../../base/serialization/serializer.js';
import {
  type Dispatcher,
  type JournalSession,
  type MakeSink,
  type ResultConsumer,
  type ResultSink,
  type SinkEvents,
  type StreamDefinition,
  taskError,
} from '../../pool/extension.js';
import { atExit } from './at-exit.js';
import { CrashFile } from './crashes/crash-file.js';
import { CrashWatch } from './crashes/crash-watch.js';
import { OutcomeIndex } from './delivery/outcome-index.js';
import { headerText, type Identity, type Job, startedText, takenText, VERSION } from './format/record-text.js';
import { fromText } from './format/value-text.js';
import { inTurns } from './in-turns.js';
import { canReadJob, isSameJob, jobName, jobOf, OTHER_SERIALIZER } from './job/job-identity.js';
import { JournalError } from './journal-error.js';
import { type Disk, JournalFile } from './journal-file.js';
import { type Lock, lockJournal } from './journal-lock.js';
import { JournalSink, type SinkRun } from './journal-sink.js';
import { JournalSource, type SourceRun } from './journal-source.js';
import { type KnownOutcomes, readOutcomes } from './known-outcomes.js';
import { realPath } from './real-path.js';
import { rewrite } from './rewrite-journal.js';
import { OutcomesByName, restoredFrom, type StoredOutcome, StoredOutcomes } from './stored-outcomes.js';
import { Receipt, TakenOutcomes } from './taken-outcomes.js';
import { TaskNames } from './task-names.js';

export interface JournalSettings {
  readonly path: string;
  readonly job: string;
  readonly force: boolean;
  readonly replay: 'none' | 'results';
  readonly retryFailed: boolean;
  readonly repeatedIds: 'error' | 'skip';
  readonly syncMs: number | 'always';
  readonly disk: Disk;
  /** Changes what receives the stored outcomes. Its `check` is asked before one is stored. */
  readonly wrap?: ((make: MakeSink) => MakeSink) | undefined;
}

/** What the consumer has taken is written down after this time. After a crash it may get the outcomes of this time again. */
const TAKEN_MS = 50;
/** It takes longer if there is much to write, so that the file does not grow by more than so many characters in that time. */
const TAKEN_LENGTH = 500;

/** Runs of this process whose stream is over and whose file is still open. The next run may begin at once, and waits for that. */
const CLOSING = new Map<string, JournalRun>();

/** One run of a stream whose outcomes are kept in a file. */
export class JournalRun implements JournalSession, SinkRun, SourceRun {
  readonly options: StreamDefinition['options'];
  readonly serializer: Serializer | undefined;
  readonly names: TaskNames = new TaskNames();
  readonly taken: TakenOutcomes = new TakenOutcomes(
    () => this.takenChanged(),
    () => this.writeTakenIfDue(),
  );
  readonly restoredFailures: Map<FailedAttempt, Receipt> = new Map();
  readonly open: OpenSource<unknown>;
  nextChild = 0;
  /** Without somebody who takes failed tasks, the first one ends the stream, and is executed again by the next run. */
  keepsFailures = false;
  private readonly settings: JournalSettings;
  /** Where the file is, once the run has begun. */
  private real = '';
  private file: JournalFile | undefined;
  private lock: Lock | undefined;
  private timer: ReturnType<typeof setTimeout> | undefined;
  /** When the timer should fire. A consumer that blocks the event loop keeps it from that. */
  private dueAt = 0;
  /** Length of the last record of what was taken. */
  private takenLength = 0;
  private stayAtExit: (() => void) | undefined;
  private events: SinkEvents | undefined;
  /** Estimated size of the outcome of an earlier run that was delivered last. */
  private restoredBytes = 0;
  /** Continues to restore outcomes when the consumer has taken some. */
  private restoreMore: (() => void) | undefined;
  private known: KnownOutcomes | undefined;
  private readonly stream: StreamDefinition;
  private pool: { readonly dispatcher: Dispatcher; readonly streamId: StreamId } | undefined;
  private crashes: CrashFile | undefined;
  private source: JournalSource | undefined;
  private watch: CrashWatch | undefined;
  /** After the end of the stream: whether the disk has all outcomes yet. */
  private closing: 'syncing' | 'synced' | undefined;
  /** Begin the runs that wait for the file. */
  private readonly successors = new Set<() => void>();
  inOrder: OutcomesByName | undefined;
  private index: OutcomeIndex | undefined;

  constructor(stream: StreamDefinition, settings: JournalSettings) {
    const { open, options } = stream;
    this.stream = stream;
    this.options = options;
    this.serializer = stream.poolOptions.serializer;
    this.settings = settings;
    this.open = (sink, sourceOptions) => {
      this.source = new JournalSource(this, open, sink, sourceOptions);
      return this.source.open();
    };
  }

  get id(): ((task: unknown) => string) | undefined {
    return this.options.id;
  }

  get skipsRepeatedIds(): boolean {
    return this.settings.repeatedIds === 'skip';
  }

  get acknowledges(): boolean {
    return (this.options.onOutcome ?? this.options.payload) !== undefined;
  }

  get isOrdered(): boolean {
    return this.options.ordered;
  }

  join(dispatcher: Dispatcher, streamId: StreamId): void {
    this.pool = { dispatcher, streamId };
  }

  sink(make: MakeSink, target: ResultConsumer, events: SinkEvents): ResultSink {
    this.events = events;
    this.keepsFailures =
      target.wanted === 'outcomes' || (this.options.deadLetters ?? this.options.onOutcome) !== undefined;
    return new JournalSink(this, this.settings.wrap?.(make) ?? make, target, events);
  }

  append(text: string | Uint8Array, stored: () => void): void {
    this.file?.append(text, stored);
  }

  stored(tasks: readonly Task[]): void {
    // The pool must not request more messages while those that have waited are being passed on.
    if (this.acknowledges) this.pool?.dispatcher.transaction(() => this.source?.stored(tasks));
  }

  cancelled(tasks: readonly Task[]): void {
    this.source?.cancelled(tasks);
  }

  problem(message: string, cause?: unknown): JournalError {
    const options = cause === undefined ? undefined : { cause };
    return new JournalError(this.settings.path, `${message} (journal ${this.settings.path})`, options);
  }

  begin(known: (outcomes: KnownOutcomes) => void, failed: (error: unknown) => void): () => void {
    try {
      this.real = realPath(this.settings.path);
    } catch (error) {
      failed(error);
      return () => undefined;
    }
    const closing = CLOSING.get(this.real);
    if (!closing) return this.beginNow(known, failed);
    let giveUp = (): void => void closing.successors.delete(next);
    const next = (): void => {
      giveUp = this.beginNow(known, failed);
    };
    closing.successors.add(next);
    closing.closeIfTaken();
    return () => giveUp();
  }

  private beginNow(known: (outcomes: KnownOutcomes) => void, failed: (error: unknown) => void): () => void {
    try {
      const lock = lockJournal(this.settings.path, this.real);
      this.lock = lock;
      this.stayAtExit = atExit(() => {
        this.writeTaken();
        // A task on this thread may have called `process.exit()`.
        if (!this.pool?.dispatcher.hasLeases) this.crashes?.remove();
        lock.release();
      });
      this.file = this.openFile(lock);
    } catch (error) {
      failed(error);
      return () => undefined;
    }
    return inTurns(
      this.read(),
      (outcomes) => {
        this.known = outcomes;
        this.nextChild = outcomes.nextChild;
        this.taken.resume(outcomes);
        known(outcomes);
      },
      failed,
    );
  }

  restore(deliver: (restored: Restored) => void, done: () => void, failed: (error: unknown) => void): () => void {
    const { file, known } = this;
    const isAll = this.settings.replay === 'results';
    if (!file || !known || known.count === 0 || (!isAll && known.waiting.size === 0)) {
      done();
      return () => undefined;
    }
    const outcomes = new StoredOutcomes(file, known, isAll);
    if (this.isOrdered) {
      this.inOrder = new OutcomesByName(outcomes, isAll);
      done();
      return () => undefined;
    }
    let giveUp: (() => void) | undefined;
    const goOn = (): void => {
      this.restoreMore = undefined;
      const over = (isDone: boolean): void => {
        if (isDone) done();
        else this.restoreMore = goOn;
      };
      giveUp = inTurns(this.restoreSome(outcomes, deliver), over, failed);
    };
    goOn();
    return () => {
      this.restoreMore = undefined;
      giveUp?.();
    };
  }

  close(done: () => void): void {
    const { file } = this;
    if (this.closing) return;
    clearTimeout(this.timer);
    this.crashes?.remove();
    this.watch?.leave();
    if (!file || !this.known) {
      // A file that was not read to its end may not be ours: nothing is written.
      this.closeFile();
      return done();
    }
    this.closing = 'syncing';
    this.writeTaken();
    CLOSING.set(this.real, this);
    file.flush(() => {
      this.closing = 'synced';
      this.closeIfTaken();
      done();
    });
  }

  /**
   * The consumer may be at work long after the end of the stream, and the file stays open for that. A new run does not wait
   * for it, because it may have stopped without a word.
   */
  private closeIfTaken(): void {
    if (this.closing !== 'synced' || (this.taken.isAtWork && this.successors.size === 0)) return;
    this.writeTaken();
    this.closing = undefined;
    this.closeFile();
    CLOSING.delete(this.real);
    for (const begin of this.successors) begin();
  }

  private closeFile(): void {
    this.file?.abandon();
    this.file = undefined;
    this.stayAtExit?.();
    this.lock?.release();
    this.lock = undefined;
  }

  private openFile(lock: Lock): JournalFile {
    const { path, disk, syncMs } = this.settings;
    return new JournalFile(path, this.real, disk, { lock, syncMs, failed: (error) => this.events?.fatal(error) });
  }

  /** Reads the journal, and prepares it for more. @throws JournalError */
  private *read(): Generator<void, KnownOutcomes> {
    const { retryFailed, disk, path } = this.settings;
    const job = jobOf(this.stream, this.settings.job, path, this.real);
    let file = this.file as JournalFile;
    let { header, known } = yield* readOutcomes(file);
    const before = known.job ?? header?.job;
    // A mistyped name leaves a journal without outcomes, which must not keep the right name out.
    if (before && known.count === 0 && !isSameJob(before, job)) {
      file.truncate(0);
      ({ header, known } = yield* readOutcomes(file));
    } else if (before) this.refuseOther(before, job);
    if (known.count > 0 && !canReadJob(this.serializer, before))
      throw this.problem(`${OTHER_SERIALIZER}, or a new journal`);
    if (header) this.refuseOtherIdentity(header.tasks);
    const at = Date.now();
    const tasks = this.identity;
    const retried = retryFailed ? known.failed : 0;
    const first = headerText({ version: VERSION, job, tasks, at });
    // Somebody has deleted a damaged first line. The records still show how the tasks are known.
    const isHeadless = !header && known.torn < file.size;
    if (isHeadless && known.count > 0) {
      this.refuseOtherIdentity(known.hasNames ? 'id' : 'number');
      if (!before)
        warn(`the journal ${path} has lost the line that names its job: it now belongs to [${jobName(job)}]`);
    }
    // In a new file, a frozen run that wakes up cannot write between our records.
    if (retried > 0 || isHeadless || file.lock.isSeized) {
      yield* rewrite(file, disk, known, { withoutFailed: retryFailed, header: header ? undefined : first });
      file = this.openFile(file.lock);
      this.file = file;
      ({ header, known } = yield* readOutcomes(file));
    }
    for (const [number, text] of known.children) known.children.set(number, fromText(text, this.serializer));
    if (known.torn > 0) file.truncate(file.size - known.torn);
    file.append(header ? startedText(at, known.torn, job) : first);
    this.watchCrashes(header?.at ?? at, retried);
    if (this.acknowledges) this.index = new OutcomeIndex(file);
    if (this.index) yield* this.index.update();
    return known;
  }

  private watchCrashes(journal: number, retried: number): void {
    const { pool, names } = this;
    if (!pool) return;
    this.crashes = new CrashFile(this.real, journal);
    const { found } = this.crashes;
    if (!found || found.calm > 0) return;
    const run = { ...pool, retried, nameOf: (task: Task) => names.describe(task), problem: this.problem.bind(this) };
    this.watch = new CrashWatch(run, this.crashes, found);
    pool.dispatcher.addGate(this.watch);
  }

  private get identity(): Identity {
    return this.id ? 'id' : 'number';
  }

  /** @throws JournalError: the journal belongs to another job */
  private refuseOther(before: Job, job: Job): void {
    if (!this.settings.force && !isSameJob(before, job)) {
      throw this.problem(
        `this is the journal of another job: of [${jobName(before)}], not of [${jobName(job)}]. Give each job its own journal, or set force (--force) to count its outcomes for this job`,
      );
    }
  }

  private refuseOtherIdentity(tasks: Identity): void {
    if (tasks === this.identity) return;
    const [was, is] = tasks === 'id' ? ['the option id', 'without it'] : ['no option id', 'with it'];
    throw this.problem(`this journal was begun with ${was} and cannot go on ${is}: its tasks would not be found`);
  }

  /** Delivers stored outcomes until all are delivered, or the consumer has enough. Returns whether all are. */
  private *restoreSome(outcomes: StoredOutcomes, deliver: (restored: Restored) => void): Generator<void, boolean> {
    for (;;) {
      if (this.isFull) return false;
      const block = outcomes.next();
      if (!block) return true;
      this.announce(block, deliver);
      yield;
    }
  }

  outcomeOf(name: string): StoredOutcome | undefined {
    const found = this.index?.find(name);
    const isSolvedAgain = found?.record.failure !== undefined && (this.settings.retryFailed || !this.keepsFailures);
    return isSolvedAgain ? undefined : found;
  }

  announce(outcomes: readonly StoredOutcome[], deliver: (restored: Restored) => void): void {
    // A message of an earlier run must not be acknowledged: its outcome waits until it comes again.
    const due = this.acknowledges ? outcomes.filter(({ record, given }) => given ?? record.id === undefined) : outcomes;
    for (const { restored, places } of restoredFrom(due, this.serializer)) {
      const place = places[0] as number;
      const wasTaken = !!this.options.onOutcome && this.settings.replay === 'none' && this.taken.has(place);
      const last = restored.history?.at(-1);
      if (last && !this.keepsFailures) continue;
      const receipts = last ? [new Receipt(last.error, place)] : (restored.results as readonly Receipt[]);
      if (last) this.restoredFailures.set(last, receipts[0] as Receipt);
      for (const receipt of receipts) {
        receipt.isRestored = true;
        receipt.wasTaken = wasTaken;
      }
      this.restoredBytes = estimateBytes(restored.results) / Math.max(1, receipts.length);
      this.taken.restoring += receipts.length;
      deliver(restored);
      if (restored.results.length === 0 && !last) this.taken.take(place);
    }
  }

  failNameless(task: unknown, index: number, cause: Error, deliver: (restored: Restored) => void): void {
    if (!this.keepsFailures) throw cause;
    const error = taskError({ value: task, index, attempts: 0 } as Task, cause);
    const last = { attempt: 1, workerId: 0, ranMs: 0, error };
    // It has no place in the file.
    const receipt = new Receipt(error, { open: 1, outcome: undefined });
    receipt.isRestored = true;
    this.restoredFailures.set(last, receipt);
    this.taken.restoring++;
    deliver({ values: [task], results: [], times: [0], history: [last] });
  }

  waitForRoom(goOn: () => void): boolean {
    const { isFull } = this;
    if (isFull) {
      this.restoreMore = () => {
        this.restoreMore = undefined;
        goOn();
      };
    }
    return isFull;
  }

  /** Whether as many outcomes of earlier runs wait for the consumer as may. */
  private get isFull(): boolean {
    const { restoring } = this.taken;
    return restoring >= this.options.resultCapacity || restoring * this.restoredBytes >= this.options.resultBytes;
  }

  private takenChanged(): void {
    if (this.restoreMore && !this.isFull) this.restoreMore();
    if (!this.timer) this.writeTakenSoon();
    this.closeIfTaken();
  }

  private writeTakenSoon(): void {
    if (!this.file) return;
    const waitMs = TAKEN_MS * Math.max(1, this.takenLength / TAKEN_LENGTH);
    this.dueAt = performance.now() + waitMs;
    this.timer = setTimeout(() => this.writeTaken(), waitMs).unref();
  }

  private writeTakenIfDue(): void {
    if (!this.timer) this.writeTakenSoon();
    else if (performance.now() >= this.dueAt) this.writeTaken();
  }

  private writeTaken(): void {
    clearTimeout(this.timer);
    this.timer = undefined;
    const { file } = this;
    // A file that was not read to its end may not be ours.
    if (!file || !this.known) return;
    try {
      const text = this.takenText(file);
      this.takenLength = text.length;
      if (this.closing) file.write(text);
      else file.append(text);
    } catch {
      // The next outcome meets the same problem, and reports it.
    }
  }

  private takenText({ synced }: JournalFile): string {
    return takenText(this.taken.count, this.taken.missing(), synced);
  }
}
