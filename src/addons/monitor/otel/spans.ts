import type { Attributes, Context, Span, Tracer } from '@opentelemetry/api';
import { context, propagation, ROOT_CONTEXT, SpanStatusCode, trace } from '#opentelemetry';
import type { FailedAttempt } from '../../../base/types/outcome.js';
import type { Observer } from '../../../base/types/pool-observer.js';
import type { StreamId, Task } from '../../../base/types/task.js';

/** An open span, the number of tasks that it is still open for, and the context that their solvers receive. */
interface Open {
  readonly span: Span;
  readonly carrier: Record<string, string>;
  readonly attempt: number;
  tasks: number;
}

/** Creates spans that last from dispatch until the outcome arrives: one per attempt or one per batch. */
export class Spans implements Observer {
  /** Contexts in which streams were opened, and in which unsettled calls were made. */
  private readonly streams = new Map<StreamId, Context>();
  private readonly calls = new Map<string, Context>();
  private readonly open = new Map<Task, Open>();
  private solvers: ReadonlyMap<StreamId, string> | undefined;
  private readonly tracer: Tracer;
  private readonly pool: string;
  private readonly each: 'task' | 'batch';

  constructor(tracer: Tracer, pool: string, each: 'task' | 'batch') {
    this.tracer = tracer;
    this.pool = pool;
    this.each = each;
  }

  attached(solvers: ReadonlyMap<StreamId, string>): void {
    this.solvers = solvers;
  }

  opened(streamId: StreamId, isCallStream?: boolean): void {
    // Each `run()` call has a context of its own.
    if (!isCallStream) this.streams.set(streamId, context.active());
  }

  called(streamId: StreamId, index: number): void {
    this.calls.set(`${streamId}/${index}`, context.active());
  }

  started(worker: number, tasks: readonly Task[], at: number): void {
    if (this.each === 'batch') {
      for (const task of tasks) this.end(task);
      return this.begin(worker, tasks, { 'rearguard.batch.size': tasks.length });
    }
    for (const task of tasks) {
      const before = this.open.get(task);
      // The task was recalled before it was started, so this is still the same attempt.
      if (before?.attempt === task.attempts) {
        before.span.setAttribute('rearguard.worker.id', worker);
        continue;
      }
      this.end(task);
      this.begin(worker, [task], {
        'rearguard.task.id': task.id,
        'rearguard.task.attempt': task.attempts + 1,
        'rearguard.task.queue.duration': (at - task.queuedAt) / 1000,
      });
    }
  }

  carried(tasks: readonly Task[]): readonly unknown[] {
    return tasks.map((task) => this.open.get(task)?.carrier);
  }

  done(_worker: number, tasks: readonly Task[]): void {
    for (const task of tasks) this.settled(task);
  }

  failed(task: Task, { error }: FailedAttempt): void {
    this.fail(task, error);
    this.settled(task);
  }

  retried(task: Task, { error }: FailedAttempt): void {
    this.fail(task, error);
    this.end(task);
  }

  cancelled(tasks: readonly Task[]): void {
    for (const task of tasks) {
      this.open.get(task)?.span.setAttribute('rearguard.outcome', 'cancelled');
      this.settled(task);
    }
  }

  over(streamId: StreamId): void {
    this.streams.delete(streamId);
  }

  /** Ends all open spans, because their outcome will not be reported any more. */
  stop(): void {
    for (const task of [...this.open.keys()]) this.end(task);
  }

  private begin(workerId: number, tasks: readonly Task[], attributes: Attributes): void {
    const [first] = tasks as [Task];
    const parent = this.calls.get(keyOf(first)) ?? this.streams.get(first.streamId) ?? ROOT_CONTEXT;
    const all: Attributes = { 'rearguard.pool.name': this.pool, 'rearguard.worker.id': workerId, ...attributes };
    const solver = this.solvers?.get(first.streamId);
    if (solver) all['rearguard.solver.name'] = solver;
    const span = this.tracer.startSpan(`solve ${this.pool}${solver ? `/${solver}` : ''}`, { attributes: all }, parent);
    const carrier: Record<string, string> = {};
    propagation.inject(trace.setSpan(parent, span), carrier);
    const open = { span, carrier, attempt: first.attempts, tasks: tasks.length };
    for (const task of tasks) this.open.set(task, open);
  }

  private fail(task: Task, error: Error): void {
    const span = this.open.get(task)?.span;
    span?.recordException((error.cause as Error | undefined) ?? error);
    span?.setStatus({ code: SpanStatusCode.ERROR, message: error.message });
    span?.setAttribute('error.type', error.name);
  }

  private settled(task: Task): void {
    this.end(task);
    this.calls.delete(keyOf(task));
  }

  private end(task: Task): void {
    const open = this.open.get(task);
    this.open.delete(task);
    if (open && --open.tasks === 0) open.span.end();
  }
}

const keyOf = ({ streamId, index }: Task): string => `${streamId}/${index}`;
