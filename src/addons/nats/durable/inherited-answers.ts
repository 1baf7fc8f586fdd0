import type { FailedAttempt } from '../../../base/contract/outcome.js';
import type { Restored } from '../../../base/contract/source.js';
import type { Task } from '../../../base/contract/task.js';
import { WorkerLostError } from '../../../base/errors/error-classes.js';
import { decodeWith, type Serializer } from '../../../base/serialization/serializer.js';
import { decodeError, restMsOf } from '../../../base/wire/decode-error.js';
import type { EncodedError, OutcomesFrame, PartsFrame } from '../../../base/wire/worker-frames.js';
import { retryAfter, taskError, timeoutError } from '../../../pool/extension.js';
import { decodeFailure, encodeFailure } from '../../journal/format/failure-codec.js';
import type { CheckedRun } from '../options/check-nats-options.js';
import { type About, type Answer, itemAt, type TaskName } from '../protocol/messages.js';
import type { Pin, Pins } from './pins.js';
import type { RunLedger } from './run-ledger.js';

/** What hosts have stored about one open task. */
interface Found {
  readonly pin: Pin;
  /** Its several results, by their number. */
  readonly parts: Map<number, unknown>;
  /** Set if an attempt has succeeded: its one result, or how many it has. */
  outcome?: { readonly value: unknown } | { readonly results: number };
  /** Failed attempts by their number: what was thrown, or the time limit. */
  readonly failures: Map<number, readonly [failure: EncodedError | number, host: string]>;
  /** Where the attempt ran that has succeeded. */
  host?: string;
  ranMs: number;
}

/** The outcome of a task that need not run again, and what keeps it stored. */
export interface Inheritance {
  readonly restored: Restored;
  readonly pin: Pin | undefined;
  readonly host: string | undefined;
}

/** Collects what hosts have answered to earlier controllers of the run. */
export class InheritedAnswers {
  private readonly found = new Map<TaskName, Found>();
  private readonly ledger: RunLedger;
  private readonly pins: Pins;
  private readonly born: (names: readonly string[]) => void;

  constructor(ledger: RunLedger, pins: Pins, born: (names: readonly string[]) => void) {
    this.ledger = ledger;
    this.pins = pins;
    this.born = born;
  }

  /** Takes an answer, as far as it is about open tasks for which `isWanted` holds. */
  add(answer: Answer, about: About, isWanted: (name: TaskName) => boolean): void {
    const { ledger } = this;
    for (let at = 0; at < about.count; at++) {
      const name = itemAt(about.names, at);
      if (!ledger.isOpen(name) || !isWanted(name)) continue;
      // Another attempt may fill gaps, so parts may follow their outcome.
      if (answer.type === 'frame' && answer.frame.type === 'parts') this.addParts(name, answer.frame, about);
      if (this.found.get(name)?.outcome) continue;
      noteBegun(ledger, answer, about, at);
      if (answer.type === 'timed-out')
        this.entry(name).failures.set(about.attempts?.[at] ?? 1, [answer.timeout, about.host]);
      if (answer.type !== 'frame') continue;
      const { frame } = answer;
      if (frame.type === 'outcomes' && !frame.isFailedWindow) this.addOutcome(name, frame, about, at);
    }
  }

  /**
   * Returns the outcome of a task, or undefined if it must run. Failed attempts go into the ledger.
   * Throws what the retry rule of the user throws.
   */
  claim(name: TaskName, value: unknown, options: CheckedRun, timeOfDay: number): Inheritance | undefined {
    const found = this.found.get(name);
    if (!found && !this.ledger.notes.has(name)) return undefined;
    this.found.delete(name);
    const given = this.ledger.notes.get(name)?.given ?? 0;
    const results = found && decoded(resultsOf(found, options.rerun === 'repeat' ? 0 : given), options.serializer);
    const history = results ? undefined : this.judge(name, value, found, options, timeOfDay);
    const restored = { values: [value], results: results ?? [], times: [found?.ranMs ?? 0], history };
    if (results || history) return { restored, pin: found?.pin, host: found?.host };
    if (found) this.pins.release(found.pin);
    return undefined;
  }

  /** Returns the attempts of a task if it has failed for good. */
  private judge(
    name: TaskName,
    value: unknown,
    found: Found | undefined,
    options: CheckedRun,
    timeOfDay: number,
  ): FailedAttempt[] | undefined {
    const { ledger } = this;
    const { attempts = 0, losses = 0, history: stored, given = 0, begun = 0 } = ledger.notes.get(name) ?? {};
    const history = stored ? [...decodeFailure({ ...stored, task: value })] : [];
    const task = { index: ledger.indexOf(name), value, attempts, losses } as { -readonly [K in keyof Task]: Task[K] };
    const isSpent = options.rerun === 'fail' && given > 0;
    // The results that it gave before it failed were not all taken, and only another attempt delivers them.
    const failures = found?.parts.has(given) && !isSpent ? [] : [...(found?.failures ?? [])];
    for (const [attempt, [failure, host]] of failures.sort(([a], [b]) => a - b)) {
      if (attempt <= task.attempts) continue;
      const restMs = typeof failure === 'number' ? undefined : restMsOf(failure);
      if (restMs !== undefined) {
        ledger.note(name, { dueAt: timeOfDay + restMs });
        continue;
      }
      task.losses += attempt - 1 - task.attempts;
      task.attempts = attempt - 1;
      const isLate = typeof failure === 'number';
      const error = isLate ? timeoutError({ ...task, timeout: failure }) : taskError(task, decodeError(failure));
      const last = { attempt, error, workerId: 0, host, ranMs: found?.ranMs ?? 0 };
      history.push(last);
      const waitMs = retryAfter(options.retry, task, isLate ? error : error.cause);
      if (waitMs === undefined || isSpent) return history;
      task.attempts = attempt;
      const encoded = encodeFailure(undefined, last, history);
      ledger.note(name, { attempts: attempt, losses: task.losses, history: encoded, dueAt: timeOfDay + waitMs });
    }
    if (begun <= task.attempts && !isSpent) return undefined;
    const attempt = task.attempts + 1;
    const reason = 'was lost with its controller';
    const error = new WorkerLostError(
      `an attempt of task ${task.index} ${reason}, and the task may not run again`,
      value,
      attempt,
      { reason, exitCode: undefined },
    );
    return [...history, { attempt, error, workerId: 0, ranMs: 0 }];
  }

  /** Once a task has its outcome, parts only fill gaps. */
  private addParts(name: TaskName, frame: PartsFrame, about: About): void {
    const { parts, outcome } = this.entry(name);
    const first = about.results?.[0] ?? 0;
    for (const [at, value] of frame.runs[0]?.[2].entries() ?? [])
      if (!outcome || !parts.has(first + at)) parts.set(first + at, value);
  }

  private addOutcome(name: TaskName, frame: OutcomesFrame, about: About, at: number): void {
    const { ledger } = this;
    const found = this.entry(name);
    const value = frame.values[at];
    found.ranMs = frame.times?.[at] ?? frame.ranMs / about.count;
    if (frame.failed?.includes(at))
      return void found.failures.set(about.attempts?.[at] ?? 1, [value as EncodedError, about.host]);
    found.host = about.host;
    const results = about.results?.[frame.ended?.indexOf(at) ?? -1];
    found.outcome = results === undefined ? { value } : { results };
    const children = frame.children?.find(([position]) => position === at)?.[1];
    if (children && !ledger.notes.get(name)?.hasBorn)
      this.born(ledger.addChildren(name, familyOf(about, at), children));
  }

  private entry(name: TaskName): Found {
    const found = this.found.get(name) ?? { pin: this.pins.hold(), parts: new Map(), failures: new Map(), ranMs: 0 };
    this.found.set(name, found);
    return found;
  }
}

/** Begins the names of the children of one task in an answer. Every controller that reads the answer finds the same names. */
export const familyOf = ({ family }: About, at: number): string => `${family}.${at}`;

/** Records that a task which may be begun only once is in the hands of a host, or has come back at no cost. */
export function noteBegun(ledger: RunLedger, answer: Answer, { names, attempts }: About, at: number): void {
  const frame = answer.type === 'frame' ? answer.frame : undefined;
  const isReturned = frame?.type === 'outcomes' ? isFree(frame, at) : frame?.type === 'returned';
  const name = itemAt(names, at);
  if ((isReturned || answer.type === 'begun') && ledger.isOpen(name))
    ledger.note(name, { begun: isReturned ? 0 : (attempts?.[at] ?? 1) });
}

const isFree = ({ isFailedWindow, failed, values }: OutcomesFrame, at: number): boolean =>
  isFailedWindow ?? (failed?.includes(at) === true && restMsOf(values[at] as EncodedError) !== undefined);

/** If the serializer throws, the task runs again, and then fails as any other would. */
function decoded(results: unknown[] | undefined, serializer: Serializer | undefined): unknown[] | undefined {
  try {
    return results?.map((data) => decodeWith(serializer, data));
  } catch {
    return undefined;
  }
}

/** Returns the results from number `from` on, if the task has succeeded and none is missing. */
function resultsOf({ outcome, parts }: Found, from: number): unknown[] | undefined {
  if (!outcome || 'value' in outcome) return outcome && [outcome.value];
  const numbers = Array.from({ length: outcome.results - from }, (_, at) => from + at);
  return numbers.every((number) => parts.has(number)) ? numbers.map((number) => parts.get(number)) : undefined;
}
