import { createPoolCodec, isFromOutbox } from '#codec';
import { decodeError } from '../../src/base/protocol/errors.js';
import type { EncodedError, UpFrame } from '../../src/base/protocol/frames.js';
import { createSharedBuffer } from '../../src/base/protocol/shared-memory.js';
import { detach } from '../../src/base/serialization/transfer.js';
import type { TaskFactory } from '../../src/options/scheduler-types.js';
import { SolverRuntime } from '../../src/solver/runtime.js';
import { schedulerSolver } from '../../src/solver/scheduler-solver.js';
import { settled, tasks as tasksFrame } from './manual-solver-runtime.js';

/** A scheduler's worker whose clock and event loop the test controls. */
export class ManualSchedulerWorker {
  now = 0;
  /** Calls of `leave` and `exit`, in order. */
  readonly ends: string[] = [];
  /** What the thread sent: `ready`, its tasks as arrays, and each end with its error. */
  readonly transcript: unknown[] = [];
  private readonly turns: (() => void)[] = [];
  private readonly runtime: SolverRuntime;
  private until = 0;
  private end = 'ended';

  constructor(tasks: TaskFactory<unknown, never>, workerData?: unknown) {
    const reader = createPoolCodec({}).createReader();
    const init = {
      workerId: 0,
      workerIndex: 0,
      concurrency: 1,
      block: undefined,
      clockOrigin: 0,
      reportsMemory: false,
    };
    this.runtime = new SolverRuntime(
      schedulerSolver({ tasks }),
      { ...init, workerData, shared: createSharedBuffer() },
      {
        post: (sent, transfer) => {
          const message = detach(sent, transfer);
          if (isFromOutbox(message)) for (const frame of reader.receive(message)) this.record(frame);
        },
        clockOrigin: 0,
        now: () => this.now,
        memory: () => undefined,
        later: (work) => void this.turns.push(work),
        leave: () => void this.ends.push('leave'),
        exit: () => void this.ends.push('exit'),
      },
    );
    this.runtime.start();
    this.runtime.receive({ ...tasksFrame(0, undefined), credit: -1 });
    this.runtime.receive({ type: 'stop', abort: undefined });
  }

  request(count: number): void {
    this.until += count;
    this.runtime.receive({ type: 'credit', lease: 0, until: this.until, bytes: Infinity });
  }

  close(): void {
    this.runtime.receive({ type: 'drain' });
    this.request(Infinity);
  }

  exit(): void {
    this.runtime.receive({ type: 'exit' });
  }

  /** Runs turns of the event loop until nothing waits for one. */
  async rest(): Promise<void> {
    do await settled();
    while (this.turn());
  }

  /** Runs one turn of the event loop. Returns false if nothing was waiting for it. */
  turn(): boolean {
    const waiting = this.turns.splice(0);
    for (const work of waiting) work();
    return waiting.length > 0;
  }

  private record(frame: UpFrame): void {
    if (frame.type === 'parts') this.transcript.push(frame.runs[0]?.[2]);
    if (frame.type === 'progress' && frame.value === 'is-list') this.transcript.push('ready');
    if (frame.type === 'progress' && frame.value === 'is-released') this.end = 'released';
    if (frame.type !== 'outcomes') return;
    this.transcript.push(frame.failed ? [this.end, decodeError(frame.values[0] as EncodedError)] : this.end);
  }
}
