import type { Readable } from 'node:stream';
import type { LogLine } from '../../../base/types/log-line.js';
import type { FailedAttempt } from '../../../base/types/outcome.js';
import type { Observer } from '../../../base/types/pool-observer.js';
import type { PoolOptions } from '../../../base/types/pool-options.js';
import type { Task, WorkerId } from '../../../base/types/task.js';
import type { RawThread, WorkerLogs } from '../../platform-types.js';
import { AttemptLines } from './attempt-lines.js';
import { LineSplitter } from './line-splitter.js';
import { type PrintedText, printedIn } from './printed-text.js';

/** Takes what the workers of a pool print, unless they print as usual. */
export const openLogs = (logs: NonNullable<PoolOptions['logs']>): WorkerLogs | undefined =>
  logs === 'inherit' ? undefined : new NodeWorkerLogs(logs);

class NodeWorkerLogs implements WorkerLogs, Observer {
  private readonly isCaptured: boolean;
  private readonly splitters = new Map<WorkerId, LineSplitter>();
  private readonly lastLines = new AttemptLines();
  private emit: (line: LogLine) => void = () => undefined;

  constructor(logs: 'capture' | 'ignore') {
    this.isCaptured = logs === 'capture';
  }

  connect(...[lines$, observers]: Parameters<WorkerLogs['connect']>): void {
    if (!this.isCaptured) return;
    this.emit = (line) => lines$.next(line);
    observers.add(this);
  }

  /**
   * Takes over the streams of a worker. Only what is printed before the worker has its port comes through them: see
   * `captureOutput`. Returns the function that takes the rest from the messages of the worker.
   */
  takeOver(id: WorkerId, streams: { readonly [S in LogLine['stream']]: Readable }): RawThread['hear'] {
    const splitter = new LineSplitter((line) => this.printed(id, line));
    for (const stream of ['stdout', 'stderr'] as const) {
      // Node pipes them to the streams of the process, unless a worker was made with `stdout: true`.
      streams[stream].unpipe();
      if (this.isCaptured) {
        streams[stream]
          .setEncoding('utf8')
          .on('data', (text: string) =>
            splitter.write({ stream, text, at: Date.now(), taskId: undefined, attempt: undefined }),
          );
      }
      streams[stream].resume();
    }
    if (!this.isCaptured) return undefined;
    this.splitters.set(id, splitter);
    return (message) => {
      const printed = printedIn(message);
      if (printed) splitter.write(printed);
      return printed !== undefined;
    };
  }

  started(worker: WorkerId, tasks: readonly Task[]): void {
    this.lastLines.started(worker, tasks);
  }

  done(worker: WorkerId, tasks: readonly Task[]): void {
    this.cancelled(tasks);
    this.splitters.get(worker)?.finish(({ taskId }) => taskId !== undefined && !this.lastLines.isOpen(taskId));
  }

  cancelled(tasks: readonly Task[]): void {
    this.lastLines.cancelled(tasks);
  }

  retried({ id }: Task, { workerId }: FailedAttempt): void {
    this.splitters.get(workerId)?.finish(({ taskId }) => taskId === id);
  }

  /** Completes the history of a task just before it is reported. */
  failed(task: Task, last: FailedAttempt): void {
    this.retried(task, last);
    this.lastLines.failed(task);
  }

  workerLost(worker: WorkerId): void {
    this.splitters.get(worker)?.finish(() => true);
    this.splitters.delete(worker);
  }

  workerStopped(worker: WorkerId): void {
    this.workerLost(worker);
  }

  private printed(workerId: WorkerId, { taskId, attempt = 0, stream, text, at }: PrintedText): void {
    const line: LogLine = { workerId, taskId, stream, text, at };
    this.lastLines.add(line, attempt);
    this.emit(line);
  }
}
