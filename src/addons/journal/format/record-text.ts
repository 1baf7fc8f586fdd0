import { inspect } from 'node:util';
import type { FailedAttempt } from '../../../base/contract/outcome.js';
import type { Serializer } from '../../../base/serialization/serializer.js';
import { finish } from './checksum.js';
import { encodeFailure } from './failure-codec.js';
import { sizeWith } from './outcome-texts.js';
import { fromText, toText } from './value-text.js';

/*
 * One record a line, each a JSON object. The first property says what it is:
 *
 *   {"rearguard":"journal","version":1,…}   the first line of the file
 *   {"n":5,…}                               the outcome of the task with this number
 *   {"id":"a.txt",…}                        the outcome of the task with this name
 *   {"child":3,…}                           the outcome of a child task, by its number in the journal
 *   {"taken":900,"without":[7,[20,39]],…}   the consumer has taken the first 900 outcomes, without 7 and 20 to 39
 *   {"started":1766400000000,"cut":57,…}    a later run went on here, and cut off so many bytes of a torn last line
 *
 * Right after that comes "error" if the task has failed, or "firstChild" if it has child tasks. The last property is
 * "crc", the checksum of the bytes before it. A reader can therefore tell a whole record from a torn or damaged one, and
 * what it must know of it, without parsing the JSON.
 */

export const VERSION = 1;
export const HEADER_START = '{"rearguard":"journal"';

/** How the tasks of a journal are known. */
export type Identity = 'number' | 'id';

/** What the outcomes of a journal were made by. */
export interface Job {
  /** The worker in words, and all names by which it is known again. */
  readonly worker: string;
  readonly aliases: readonly string[];
  /** The option `solver` of the stream, and the option `job` of the journal. */
  readonly solver?: string | undefined;
  readonly text: string;
  /** The sample of its serializer, as `toText` writes it. */
  readonly sample?: string | undefined;
}

export interface Header {
  readonly version: number;
  /** Each later run names its own in its record `started`. The last one counts. */
  readonly job: Job;
  readonly tasks: Identity;
  /** When the journal was begun, in ms since the epoch. */
  readonly at: number;
}

export const headerText = ({ version, job, tasks, at }: Header): string =>
  finish(`${HEADER_START},"version":${version},"job":${JSON.stringify(job)},"tasks":"${tasks}","at":${at}`);

/** The beginning of a record that says which task it is about. */
export const numberText = (number: number): string => `{"n":${number}`;
export const idText = (id: string): string => `{"id":${id}`;
export const childText = (number: number): string => `{"child":${number}`;

/** How the last attempt went. A record without this has the same as the one before. */
export const attemptText = (worker: number, at: number, ranMs: number | undefined, attempts: number): string =>
  `,"worker":${worker},"at":${at}${ranMs === undefined ? '' : `,"ms":${Math.round(ranMs * 1000) / 1000}`}${attempts > 1 ? `,"attempts":${attempts}` : ''}`;

/** Any failure gets its record. A task that cannot be stored is described, and an error that is too large is cut. */
export function failureText(
  task: unknown,
  last: FailedAttempt,
  history: readonly FailedAttempt[],
  at: number,
  serializer?: Serializer,
): string {
  const stored = (): string => {
    const text = toText(task, serializer);
    // The task may have failed because it cannot be decoded. Later runs must still be able to read its record.
    fromText(JSON.parse(text), serializer);
    return text;
  };
  const described = (): string => inspect(task, { breakLength: Number.POSITIVE_INFINITY, customInspect: false });
  const cut = (): FailedAttempt => ({ ...last, logs: undefined, error: new Error(last.error.message.slice(0, 1000)) });
  for (const text of [
    () => wholeFailureText(stored(), last, history, at),
    () => wholeFailureText(toText(described()), last, history, at),
    () => wholeFailureText(stored(), cut(), [cut()], at),
  ]) {
    try {
      const whole = text();
      sizeWith(0, whole);
      return whole;
    } catch {
      // The next one leaves out something else.
    }
  }
  return wholeFailureText('"a task that cannot be stored"', cut(), [cut()], at);
}

function wholeFailureText(task: string, last: FailedAttempt, history: readonly FailedAttempt[], at: number): string {
  const logs = last.logs && `,"logs":${JSON.stringify(last.logs.map(({ text }) => text))}`;
  const cause: unknown = last.error.cause ?? last.error;
  const error = JSON.stringify(String(cause instanceof Error ? `${cause.name}: ${cause.message}` : last.error.message));
  return `,"error":${error}${attemptText(last.workerId, at, last.ranMs, last.attempt)}${logs ?? ''},"task":${task},"failure":${toText(encodeFailure(undefined, last, history))}`;
}

export const startedText = (at: number, cut: number, job: Job): string =>
  finish(`{"started":${at},"cut":${cut},"job":${JSON.stringify(job)}`);

/** Numbers, and pairs of the first and the last number of a row. */
export type Rows = readonly (number | readonly [number, number])[];

export const takenText = (count: number, except: Iterable<number>, synced: number): string =>
  finish(`{"taken":${count},"without":${JSON.stringify(rowsOf(except))},"synced":${synced}`);

/** Neighbours are put together, because thousands of results may wait for a slow consumer. */
function rowsOf(numbers: Iterable<number>): Rows {
  const rows: [number, number][] = [];
  let row: [number, number] | undefined;
  for (const number of numbers) {
    if (row && number === row[1] + 1) row[1] = number;
    else {
      row = [number, number];
      rows.push(row);
    }
  }
  return rows.map((each) => (each[0] === each[1] ? each[0] : each));
}

export function* numbersOf(rows: Rows): Generator<number, void> {
  for (const row of rows) {
    const [first, last] = typeof row === 'number' ? [row, row] : row;
    for (let number = first; number <= last; number++) yield number;
  }
}
