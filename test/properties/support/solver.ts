import { RetryAfterError, type TaskContext } from 'rearguard/worker';
import { wait } from '../../support/fake-time.js';
import { type Job, resultsOf } from './scenario.js';

/** One call of the solver. */
export interface Execution {
  readonly job: Job;
  readonly worker: number;
  readonly attempt: number;
  readonly startedAt: number;
  /** The executions that were running, on any worker, when this one started. */
  readonly alongside: readonly Execution[];
  readonly yieldedAt: number[];
  abortedAt?: number;
  /** It has thrown a `RetryAfterError` while the pool was still waiting for it. */
  isDelayed?: boolean;
  /** When the solver finished, or its worker was gone. */
  endedAt?: number;
}

/** Returns a solver that does what each job says, and records its calls in `executions`. */
export function recordingSolver(executions: Execution[]) {
  return (job: Job, context: TaskContext<Job>): string | Promise<string> | AsyncGenerator<string> => {
    const { workerId: worker, attempt, signal } = context;
    const [first, second] = executions.filter((other) => other.job.id === job.id);
    const isFirst = !first;
    const alongside = executions.filter(({ endedAt }) => endedAt === undefined);
    const execution: Execution = { job, worker, attempt, startedAt: Date.now(), alongside, yieldedAt: [] };
    // The attempt that asks for a delay is not one of the failures. If a crash loses its answer, its number is reused.
    const delays = first?.isDelayed && (second ?? execution).attempt > first.attempt ? 1 : 0;
    const fails = attempt - delays <= (job.failures ?? 0);
    const aborted = new Promise((resolve) => signal.addEventListener('abort', resolve)).then(() => {
      execution.abortedAt = Date.now();
    });

    function finish(): string {
      execution.isDelayed = isFirst && !!job.retryAfter && !signal.aborted && execution.endedAt === undefined;
      execution.endedAt ??= Date.now();
      // The children of an attempt that fails must be discarded.
      for (const child of job.children ?? []) context.enqueue(child);
      if (isFirst && job.retryAfter) throw new RetryAfterError(job.retryAfter);
      if (fails) throw new Error(`${job.id} failed`);
      return job.id;
    }

    async function* generate(): AsyncGenerator<string> {
      try {
        for (const result of resultsOf(job).slice(0, fails ? attempt : undefined)) {
          if (job.ms > 0) await wait(job.ms);
          if (execution.endedAt !== undefined) return;
          execution.yieldedAt.push(Date.now());
          yield result;
        }
        finish();
      } finally {
        execution.endedAt ??= Date.now();
      }
    }

    executions.push(execution);
    if (fails && job.failsBy === 'block') return new Promise(() => undefined);
    if (fails && job.failsBy === 'hang') return aborted.then(finish);
    if (job.parts !== undefined) return generate();
    return job.ms > 0 ? wait(job.ms).then(finish) : finish();
  };
}
