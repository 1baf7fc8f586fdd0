import { TaskError, TaskTimeoutError, WorkerLostError } from '../../../base/errors/error-classes.js';
import { decodeError } from '../../../base/protocol/decode-error.js';
import { encodeError } from '../../../base/protocol/encode-error.js';
import type { EncodedError } from '../../../base/protocol/worker-frames.js';
import { snapshot } from '../../../base/serialization/pack-values.js';
import type { FailedAttempt } from '../../../base/types/outcome.js';

/** A task that has failed and is not retried. */
export interface Failure {
  readonly kind: 'task' | 'timeout' | 'lost';
  readonly task: unknown;
  readonly message: string;
  readonly attempts: number;
  readonly cause: EncodedError | undefined;
  readonly timeout: number;
  readonly reason: string;
  readonly exitCode: number | undefined;
  readonly signal?: string | undefined;
  readonly history: readonly FailureAttempt[];
}

/** One attempt of a failed task. */
export interface FailureAttempt extends Omit<Failure, 'task' | 'history' | 'attempts'> {
  readonly attempt: number;
  readonly workerId: number;
  readonly runTime: number;
}

type ErrorFields = Omit<Failure, 'task' | 'history' | 'attempts'>;

/** Unlike `structuredClone`, this keeps a `Buffer`, and throws for what could not be stored. */
const copy = (value: unknown): unknown => snapshot('error', value, { remote: 'a journal' });

function encodeTaskError(error: Error): ErrorFields {
  const lost = error instanceof WorkerLostError ? error : undefined;
  const late = error instanceof TaskTimeoutError ? error : undefined;
  return {
    kind: lost ? 'lost' : late ? 'timeout' : 'task',
    message: error.message,
    cause: 'cause' in error && error.cause !== undefined ? encodeError(error.cause, copy) : undefined,
    timeout: late?.timeout ?? 0,
    reason: lost?.reason ?? '',
    exitCode: lost?.exitCode,
    signal: lost?.signal,
  };
}

/** Converts a failed task and its attempts into a form that can be sent. */
export function encodeFailure(task: unknown, last: FailedAttempt, history: readonly FailedAttempt[]): Failure {
  const attempt = ({ error, attempt, workerId, runTime }: FailedAttempt): FailureAttempt => ({
    attempt,
    workerId,
    runTime,
    ...encodeTaskError(error),
  });
  return { task, attempts: last.attempt, ...encodeTaskError(last.error), history: history.map(attempt) };
}

function decodeTaskError(
  { kind, message, cause, timeout, reason, exitCode, signal }: ErrorFields,
  task: unknown,
  attempts: number,
): Error {
  const original = cause && decodeError(cause);
  if (kind === 'lost')
    return new WorkerLostError(message, task, attempts, { reason, exitCode, signal, cause: original });
  if (kind === 'timeout') return new TaskTimeoutError(message, task, attempts, timeout);
  return new TaskError(message, task, attempts, cause ? { cause: original } : undefined);
}

/** Restores the attempts of a failed task. The error of the last one is the error of the task. */
export function decodeFailure({ task, history, ...last }: Failure): readonly FailedAttempt[] {
  return history.map((each, i) => ({
    attempt: each.attempt,
    workerId: each.workerId,
    runTime: each.runTime,
    error: decodeTaskError(i === history.length - 1 ? last : each, task, each.attempt),
  }));
}
