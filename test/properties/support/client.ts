import { type DeadLetter, type Outcome, type Pool, type SolveOptions, TaskError } from 'rearguard';
import { wait } from '../../support/fake-time.js';
import { iterateOn, solveOn } from '../../support/solve-on.js';
import type { Client, Job } from './scenario.js';

/** What a client has seen. */
export interface ClientTrace {
  readonly client: Client;
  readonly pulled: { job: Job; at: number }[];
  readonly results: { value: string; at: number }[];
  readonly failed: { id: string; error: TaskError; at: number }[];
  /** Only `run` and `onOutcome` report cancelled tasks. */
  readonly cancelled: string[];
  readonly outcomes: Outcome<Job, string>[];
  readonly letters: DeadLetter<Job>[];
  isSourceOpen: boolean;
  abortedAt?: number;
  error?: unknown;
}

export const ABORTED = new Error('aborted by the client');

/** Submits the jobs of a client and consumes their results. Never rejects. */
export async function runClient(pool: Pool<Job, string>, client: Client): Promise<ClientTrace> {
  const { api, jobs, startAt, produceMs, consumeMs, abortAfter, order, perKey, timeout, maxCrashes } = client;
  const trace: ClientTrace = {
    client,
    pulled: [],
    results: [],
    failed: [],
    cancelled: [],
    outcomes: [],
    letters: [],
    isSourceOpen: false,
  };
  const controller = new AbortController();
  const retry = { count: client.retries ?? 0, delay: client.retryDelay };

  function abort(): void {
    trace.abortedAt ??= Date.now();
    controller.abort(ABORTED);
  }

  function onResult(value: string): void {
    if (trace.results.push({ value, at: Date.now() }) === client.abortAtResult) abort();
  }

  function onFailure({ task, error }: { task: Job; error: Error }): void {
    trace.failed.push({ id: task.id, error: error as TaskError, at: Date.now() });
  }

  function onOutcome(outcome: Outcome<Job, string>): void {
    trace.outcomes.push(outcome);
    if (outcome.status === 'done') onResult(outcome.value);
    else if (outcome.status === 'failed') onFailure(outcome);
    else trace.cancelled.push(outcome.task.id);
  }

  function slowly<V>(consume: (value: V) => void) {
    return (value: V) => {
      consume(value);
      return consumeMs ? wait(consumeMs) : undefined;
    };
  }

  function* source(): Generator<Job> {
    trace.isSourceOpen = true;
    try {
      for (const job of jobs) {
        trace.pulled.push({ job, at: Date.now() });
        yield job;
      }
    } finally {
      trace.isSourceOpen = false;
    }
  }

  async function* slowSource(ms: number): AsyncGenerator<Job> {
    for (const job of source()) {
      yield job;
      await wait(ms);
    }
  }

  async function runCalls(): Promise<void> {
    const calls: Promise<unknown>[] = [];
    for (const task of source()) {
      const call = pool.run(task, {
        retry,
        timeout,
        maxCrashes,
        signal: calls.length % 2 === 0 ? controller.signal : undefined,
        key: perKey && task.id[0] + String(task.key),
        priority: order === 'priority' ? task.priority : undefined,
      });
      const onError = (error: unknown) =>
        error instanceof TaskError ? onFailure({ task, error }) : trace.cancelled.push(task.id);
      calls.push(call.then(onResult, onError));
      if (produceMs) await wait(produceMs);
    }
    await Promise.all(calls);
  }

  async function runStream(): Promise<void> {
    const tasks = produceMs ? slowSource(produceMs) : source();
    const options = {
      retry,
      timeout,
      maxCrashes,
      signal: controller.signal,
      ordered: order === 'ordered',
      ...(order === 'priority' && { priority: (job: Job) => job.priority ?? 0 }),
      ...(perKey && { perKey, key: (job: Job) => job.key }),
    } satisfies SolveOptions<Job, string>;
    const ignore = () => undefined;
    const deadLetters = (letter: DeadLetter<Job>) => {
      trace.letters.push(letter);
      onFailure(letter);
    };
    switch (api) {
      case 'solve':
        return solveOn(pool, tasks, { ...options, deadLetters }).forEach(onResult);
      case 'processResult':
        return solveOn(pool, tasks, { ...options, deadLetters, processResult: slowly(onResult) }).forEach(ignore);
      case 'onOutcome':
        return solveOn(pool, tasks, { ...options, onOutcome: slowly(onOutcome) }).forEach(ignore);
      default:
        for await (const value of iterateOn(pool, tasks, { ...options, deadLetters })) await slowly(onResult)(value);
    }
  }

  if (startAt) await wait(startAt);
  const timer = abortAfter === undefined ? undefined : setTimeout(abort, abortAfter);
  try {
    await (api === 'run' ? runCalls() : runStream());
  } catch (error) {
    trace.error = error;
  }
  clearTimeout(timer);
  return trace;
}
