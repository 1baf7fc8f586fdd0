import type { FailedAttempt } from '../../base/contract/outcome.js';
import type { Restored } from '../../base/contract/source.js';
import type { Serializer } from '../../base/serialization/serializer.js';
import { changedError } from './format/damaged-lines.js';
import { decodeFailure, type Failure } from './format/failure-codec.js';
import { parse, RecordScan } from './format/record-scan.js';
import { childText, idText, numberText } from './format/record-text.js';
import { fromText } from './format/value-text.js';
import type { JournalFile, LineReader } from './journal-file.js';
import type { KnownOutcomes } from './known-outcomes.js';
import { Receipt, type SeveralResults } from './taken-outcomes.js';

/** The record of an outcome, as far as it is delivered again. */
export interface OutcomeRecord {
  readonly n?: number;
  readonly id?: string;
  readonly child?: number;
  readonly ms?: number | undefined;
  readonly task: unknown;
  readonly result?: unknown;
  readonly results?: readonly unknown[];
  readonly failure?: unknown;
}

/** A record, and its place among all outcomes of the journal. */
export interface StoredOutcome {
  readonly record: OutcomeRecord;
  readonly place: number;
  /** The task as the scheduler has given it again. It is delivered in place of the stored one. */
  readonly given?: { readonly task: unknown } | undefined;
}

/** Restores the failed attempts of a record. */
export const historyOf = (
  { task, failure }: OutcomeRecord,
  serializer: Serializer | undefined,
  given?: StoredOutcome['given'],
): readonly FailedAttempt[] =>
  decodeFailure({ ...(fromText(failure) as Failure), task: fromText(task, serializer), ...given });

/** Reads outcomes that the consumer has not taken, or all of them, to deliver them again. */
export class StoredOutcomes {
  private readonly path: string;
  private readonly reader: LineReader;
  private readonly scan = new RecordScan();
  private readonly wanted: ReadonlySet<number> | undefined;
  private readonly end: number;
  private place: number;

  /** `isAll`: also those that the consumer has taken. */
  constructor(file: JournalFile, known: KnownOutcomes, isAll: boolean) {
    let first = isAll ? 0 : known.count;
    if (!isAll) for (const place of known.waiting) first = Math.min(first, place);
    const from = known.placeBefore(first);
    this.wanted = isAll ? undefined : new Set(known.waiting);
    this.path = file.path;
    this.reader = file.lines(from.offset);
    this.place = from.count;
    this.end = known.count;
  }

  /** Returns the outcomes of the next block; undefined if there are no more. */
  next(): StoredOutcome[] | undefined {
    if (this.place >= this.end) return undefined;
    const found: StoredOutcome[] = [];
    const goesOn = this.reader.readBlock((bytes, start, end) => {
      if (!this.scan.read(bytes, start, end)) throw changedError(this.path);
      const { kind, number } = this.scan;
      // A line before may have been deleted.
      if (kind === 'taken') this.place = Math.max(this.place, number);
      if (kind === 'taken' || kind === 'started' || kind === 'rearguard') return true;
      const place = this.place++;
      if (this.wanted?.has(place) !== false) found.push({ record: parse(bytes, start, end), place });
      return this.place < this.end;
    });
    if (!goesOn && this.place < this.end) throw changedError(this.path);
    return found;
  }
}

/** Outcomes as the pool takes them back, with their places. */
export interface RestoredOutcomes {
  readonly restored: Restored;
  readonly places: readonly number[];
}

/** Puts together what the pool can take at once: neighbours that have one result each. */
export function restoredFrom(outcomes: readonly StoredOutcome[], serializer?: Serializer): RestoredOutcomes[] {
  const groups: RestoredOutcomes[] = [];
  let values: unknown[] = [];
  let results: unknown[] = [];
  let times: number[] = [];
  let places: number[] = [];
  for (const { record, place, given } of outcomes) {
    const { task, ms = 0, result, failure } = record;
    const isSingle = failure === undefined && record.results === undefined;
    if (!isSingle) {
      groups.push(special({ record, place, given }, serializer));
      places = [];
      continue;
    }
    if (places.length === 0) {
      [values, results, times, places] = [[], [], [], []];
      groups.push({ restored: { values, results, times }, places });
    }
    values.push(given ? given.task : fromText(task, serializer));
    results.push(new Receipt(fromText(result, serializer), place));
    times.push(ms);
    places.push(place);
  }
  return groups;
}

/** A task that has failed, or that gave any number of results. */
function special({ record, place, given }: StoredOutcome, serializer: Serializer | undefined): RestoredOutcomes {
  const { task, ms = 0, results = [], failure } = record;
  const several: SeveralResults = { open: results.length, outcome: place };
  const receipts = results.map((each) => new Receipt(fromText(each, serializer), several));
  const history = failure === undefined ? undefined : historyOf(record, serializer, given);
  return {
    restored: { values: [given ? given.task : fromText(task, serializer)], results: receipts, times: [ms], history },
    places: [place],
  };
}

/**
 * Stored outcomes of an ordered stream, by the name of their task. The file has them nearly in the order of the tasks, so
 * only few are kept at a time.
 */
export class OutcomesByName {
  private readonly outcomes: StoredOutcomes;
  private readonly found = new Map<string, StoredOutcome>();
  /** Number of the first task that has an outcome here. No task before it needs to be pulled again. */
  readonly firstNumber: number;

  /** `isAll`: these are the outcomes of all tasks, not only those that the consumer has not taken. */
  constructor(outcomes: StoredOutcomes, isAll: boolean) {
    this.outcomes = outcomes;
    let first = 0;
    if (!isAll) {
      while (this.read());
      first = Number.POSITIVE_INFINITY;
      for (const { record } of this.found.values()) first = Math.min(first, record.n ?? first);
    }
    this.firstNumber = first;
  }

  /** Number of outcomes that were read and not taken. */
  get size(): number {
    return this.found.size;
  }

  /** Returns the outcome of a task, unless it is not to be delivered again. */
  take(name: string): StoredOutcome | undefined {
    while (!this.found.has(name) && this.read());
    const outcome = this.found.get(name);
    this.found.delete(name);
    return outcome;
  }

  /** Returns an outcome that no task has asked for: of a child task, or of a task that is no longer there. */
  takeAny(): StoredOutcome | undefined {
    while (this.found.size === 0 && this.read());
    const [first] = this.found.keys();
    return first === undefined ? undefined : this.take(first);
  }

  private read(): boolean {
    const block = this.outcomes.next();
    for (const outcome of block ?? []) this.found.set(nameOf(outcome.record), outcome);
    return block !== undefined;
  }
}

const nameOf = ({ n, id, child = 0 }: OutcomeRecord): string =>
  n !== undefined ? numberText(n) : id !== undefined ? idText(JSON.stringify(id)) : childText(child);
