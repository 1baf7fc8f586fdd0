import type { SchedulerLike, Subscription } from 'rxjs';
import { afterThreadPoolWork, debugging, openChannel, startThread } from '#platform';
import type { LeaseId } from '../../../base/contract/task.js';
import type { TransferList } from '../../../base/contract/transfer-list.js';
import type {
  Killed,
  LocalPort,
  RawThread,
  ThreadEnding,
  ThreadEvents,
  ThreadOptions,
  WorkerCarrier,
  WorkerSource,
} from '../../../platform/platform-types.js';
import {
  type ControlCall,
  moved,
  type RemoteControl,
  spawnControl,
} from '../../../platform/threads-js/spawn-control.js';
import {
  exitedBeforeReady,
  type Failure,
  failureAtLoad,
  failureOf,
  type Progress,
  shownFile,
  startFailure,
  startTimedOut,
  type ThreadEnd,
  type ThreadFile,
} from './thread-failure.js';
import { watchThreadsJs } from './threads-js-thread.js';

/**
 * Milliseconds that a thread has to exit after it has announced its end. If it takes longer, something keeps it busy.
 */
const LEAVE_MS = 500;
/** Milliseconds that a thread has to exit after it was asked to. Then it is terminated. */
const EXIT_REQUEST_MS = 250;
/** The same if that is how its tasks are aborted. It still gets the time to leave a native call alone. */
const HASTY_EXIT_MS = 100;
/** Maximum number of times that a thread gets its `startTimeout` while files cannot be loaded. */
const MAX_START_PERIODS = 10;
/** The thread pool is busy if a trivial request takes longer than this. */
const BUSY_MS = 50;

const THREADS: WorkerCarrier = { openChannel, startThread };

export interface ThreadHandleConfig {
  /** Default: a thread. */
  readonly carrier?: WorkerCarrier | undefined;
  readonly source: WorkerSource;
  readonly thread: ThreadOptions;
  readonly startTimeout: number;
  readonly clock: SchedulerLike;
  /** If undefined, the thread is waited for until it has ended. */
  readonly ending?: ThreadEnding | undefined;
  /** The function that the file of the thread must call. */
  readonly call: ThreadFile['call'];
  /** Makes the one control call, which hands over the port. */
  connect(control: RemoteControl, port: unknown): Promise<unknown>;
}

/** What a thread reports, but never before the constructor of its handle has returned. */
export interface ThreadHandleEvents<Up> {
  /** For `hasMore`, see `WorkerCarrier.openChannel`. */
  frame(frame: Up, hasMore?: boolean): void;
  /** The thread has ended, and its last frame was reported. `gone` follows. */
  drained?(): void;
  /** The thread is gone. All frames that it had sent were reported before. Nothing follows. */
  gone(end: ThreadEnd): void;
}

/**
 * The main-thread end of one thread, whatever runs in it. It starts the thread, hands over a port, and stops it.
 * One control call hands over the port. After that, frames travel over the port, in order.
 */
export class ThreadHandle<Down, Up> {
  private phase: 'starting' | 'ready' | 'leaving' | 'gone' = 'starting';
  /** The thread was never ready. */
  private atStart = true;
  private terminated = false;
  private exitRequested = false;
  private exitMs = EXIT_REQUEST_MS;
  /** A frame could not be read. Later frames are ignored, or a part could be taken for the whole. */
  private isDeaf = false;
  /** The thread has its port and receives frames as soon as its event loop is free. */
  private connected = false;
  private portSent = false;
  private failure: Failure | undefined;
  private timer: Subscription | undefined;
  private thread: RawThread | undefined;
  private call: ControlCall | undefined;
  private readonly file: ThreadFile;
  private readonly port: LocalPort;
  private readonly config: ThreadHandleConfig;
  private readonly events: ThreadHandleEvents<Up>;
  private readonly whenGone: Promise<void>;
  private resolveGone: () => void = () => undefined;

  constructor(config: ThreadHandleConfig, events: ThreadHandleEvents<Up>) {
    this.config = config;
    this.events = events;
    this.whenGone = new Promise((resolve) => {
      this.resolveGone = resolve;
    });
    const { carrier = THREADS, source, call } = config;
    const { local, remote } = carrier.openChannel(
      (frame, hasMore) => this.receive(frame, hasMore),
      (cause) => this.unreadable(cause),
    );
    this.port = local;
    this.file = { file: source.kind === 'url' ? shownFile(source.url) : undefined, call };
    this.awaitStart(1);
    // Failures from here on are reported later: the caller does not have this handle yet.
    this.start(carrier, remote).catch((cause: unknown) => this.fail(startFailure(cause)));
  }

  /** Whether the thread has not reported yet that it is ready. */
  get isStarting(): boolean {
    return this.phase === 'starting';
  }

  get isGone(): boolean {
    return this.phase === 'gone';
  }

  /** Whether the port was sent to the thread: frames may have taken effect. */
  get hasPort(): boolean {
    return this.portSent;
  }

  /** Sends a frame. Throws, and sends nothing, if a value in the frame cannot be cloned. */
  post(frame: Down, transfer?: TransferList): void {
    if (this.phase !== 'gone') this.port.post(frame, transfer);
  }

  /**
   * Called when the thread reports that it is ready, which ends its start timeout. Returns false if the thread has
   * failed before.
   */
  ready(ignoresAbort?: boolean): boolean {
    if (ignoresAbort) this.exitMs = HASTY_EXIT_MS;
    if (this.failure) return false;
    if (this.phase !== 'starting') return true;
    this.phase = 'ready';
    this.atStart = false;
    // Keep the timer of a thread that was asked to exit.
    if (!this.terminated) this.setTimer(undefined);
    return true;
  }

  /**
   * Called when the thread announces its end, because of a failure or as told. It is terminated if it does not exit in
   * time.
   */
  leaving(failure?: Failure): void {
    if (this.phase === 'gone') return;
    if (failure) this.recordFailure(failure);
    this.phase = 'leaving';
    this.setTimer(LEAVE_MS, () => this.endThread());
  }

  /**
   * Called when something went wrong in the thread. It is asked to exit, then terminated. Only the first failure is
   * kept.
   */
  fail(failure: Failure): void {
    if (this.phase === 'gone') return;
    this.recordFailure(failure);
    this.requestExit();
  }

  /** Called when a frame of the thread cannot be read. */
  private unreadable(cause: unknown): void {
    this.isDeaf = true;
    this.fail({ what: 'sent a message that cannot be read', cause, isUnreadable: true });
  }

  /** Asks the thread to exit, then ends it by force. Resolves when it is gone. Idempotent. */
  terminate(): Promise<void> {
    this.requestExit();
    this.terminated = true;
    return this.whenGone;
  }

  /** Sets whether the thread keeps the process alive. At first it does. */
  keepProcessAlive(keepsProcessAlive: boolean): void {
    if (this.phase === 'gone') return;
    this.thread?.keepProcessAlive(keepsProcessAlive);
    this.port.keepProcessAlive(keepsProcessAlive);
  }

  private get progress(): Progress {
    if (this.connected) return 'has begun';
    return this.portSent ? 'has called' : 'loads';
  }

  private receive(frame: unknown, hasMore?: boolean): void {
    if (this.phase === 'gone' || this.thread?.hear?.(frame)) return;
    if (!this.isDeaf) this.events.frame(frame as Up, hasMore);
  }

  private async start(carrier: WorkerCarrier, remote: object): Promise<void> {
    const { source, thread, connect, ending, call } = this.config;
    const events: ThreadEvents = {
      message: (data) => this.call?.receive(data),
      error: (error) => this.recordFailure(this.portSent ? failureOf(error) : failureAtLoad(error, this.file)),
      exit: (...end) => {
        ending?.over();
        this.exited(...end);
      },
    };
    const threadsJs = watchThreadsJs(events, {
      port: remote,
      thread: () => this.thread as RawThread,
      frame: (frame) => this.receive(frame),
      fail: (failure) => this.fail(failure),
    });
    this.thread = carrier.startThread(source, thread, threadsJs.events);
    this.call = spawnControl(this.thread);
    const control = await (call === 'exposeSolver'
      ? Promise.race([this.call.control, threadsJs.control])
      : this.call.control);
    if (this.phase !== 'starting') return;
    this.portSent = true;
    await connect(control, moved(remote));
    this.connected = true;
  }

  /** Keeps the first failure. Failures after the thread was told to exit are ignored. */
  private recordFailure(failure: Failure): void {
    if (!this.terminated) this.failure ??= failure;
  }

  /**
   * Starts the start timeout. If files cannot be loaded meanwhile, which is not the thread's fault, the thread gets the
   * same time again.
   */
  private awaitStart(times: number, periods = 1): void {
    const { startTimeout } = this.config;
    this.setTimer(periods * startTimeout, () => {
      if (debugging?.suspends('startTimeout')) return this.awaitStart(times);
      const askedAt = this.config.clock.now();
      const reportTimeout = (wasBusy: boolean): void =>
        this.fail(startTimedOut({ startTimeout, times, progress: this.progress, wasBusy }, this.file));
      if (this.portSent) return reportTimeout(false);
      if (times === MAX_START_PERIODS) return reportTimeout(true);
      // The thread pool may never answer.
      this.awaitStart(MAX_START_PERIODS, MAX_START_PERIODS - times);
      afterThreadPoolWork(() => {
        if (this.phase !== 'starting' || this.exitRequested) return;
        if (this.config.clock.now() - askedAt > BUSY_MS) this.awaitStart(times + 1);
        else reportTimeout(times > 1);
      });
    });
  }

  /**
   * Asks the thread to exit if it can receive frames, because its native add-ons are then shut down in order. Otherwise
   * ends it by force. A thread that is leaving has its own timer.
   */
  private requestExit(): void {
    if (this.exitRequested || (this.phase !== 'starting' && this.phase !== 'ready')) return;
    this.exitRequested = true;
    if (!this.connected && this.phase === 'starting') return this.endThread();
    this.port.post({ type: 'exit' });
    this.setTimer(this.exitMs, () => {
      debugging?.warnOfForce();
      this.endThread();
    });
  }

  private endThread(): void {
    const { thread } = this;
    const { ending } = this.config;
    const gone = (): void => this.exited();
    if (!thread) queueMicrotask(gone);
    else if (ending) ending.begin(thread, this.port, gone);
    else void thread.terminate();
  }

  private exited(exitCode?: number, running?: readonly LeaseId[], killed?: Killed): void {
    if (this.phase === 'gone') return;
    // A thread that exits in the middle of its work has often sent more than was received so far.
    this.port.drain();
    if (!this.isDeaf) this.events.drained?.();
    const { atStart } = this;
    if (!this.portSent) this.recordFailure(exitedBeforeReady({ exitCode, killed }, this.file));
    const asked = this.terminated || this.phase === 'leaving';
    this.phase = 'gone';
    this.setTimer(undefined);
    this.port.close();
    this.resolveGone();
    this.events.gone({ failure: this.failure, exitCode, killed, asked, atStart, running });
  }

  private setTimer(ms: number | undefined, work?: () => void): void {
    this.timer?.unsubscribe();
    this.timer = ms === undefined || !work ? undefined : this.config.clock.schedule(work, ms);
  }
}
