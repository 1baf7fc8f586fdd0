import { closeSync, fstatSync, openSync } from 'node:fs';
import { DurationHistogram } from '../../base/collections/histogram.js';
import type { FailedAttempt } from '../../base/contract/outcome.js';
import type { Percentiles } from '../../base/contract/pool-status.js';
import type { Serializer } from '../../base/serialization/serializer.js';
import { checkAll } from '../../platform/option-rules.js';
import { serializerRule } from '../../pool/extension.js';
import { judgeRest } from './format/damaged-lines.js';
import { parse, RecordScan } from './format/record-scan.js';
import type { Header, Job } from './format/record-text.js';
import { fromText } from './format/value-text.js';
import { inTurns } from './in-turns.js';
import { canReadJob, jobName, OTHER_SERIALIZER } from './job/job-identity.js';
import { JournalError } from './journal-error.js';
import { DISK, LineReader } from './journal-file.js';
import { readHeader } from './known-outcomes.js';
import { historyOf, type OutcomeRecord } from './stored-outcomes.js';

/** The outcome of one task, as a journal has it. */
export interface JournalRecord {
  /** Number of the task in pull order, from 0, if the journal knows tasks by number. */
  readonly number: number | undefined;
  /** Name of the task, if the journal knows tasks by `id`. */
  readonly id: string | undefined;
  /** Number of the child task among all child tasks of the journal, from 0, if it is one. It has no `number` and no `id`. */
  readonly child: number | undefined;
  readonly status: 'done' | 'failed';
  readonly task: unknown;
  /** What the solver returned: one result, or several if it gave several. Empty if the task failed. */
  readonly results: readonly unknown[];
  /** Number of attempts that have ended. */
  readonly attempts: number;
  /** Id of the worker that ran the last attempt, unique in its run. */
  readonly workerId: number;
  /** Running time of the last attempt in milliseconds. Of a batch of short tasks, the mean. Undefined if the task gave several results. */
  readonly ranMs: number | undefined;
  /** When the outcome was written, in milliseconds since the epoch. */
  readonly at: number;
  /** The failed attempts, oldest first, if the task failed. The error of the last one is the error of the task. */
  readonly history: readonly FailedAttempt[];
}

/** What a journal holds, in numbers. */
export interface JournalSummary {
  /** The job in words: its worker, its solver and the option `job`, as in `resize.worker.js, solver "small", May`. */
  readonly job: string;
  /** How tasks are known: by their `number` in pull order, or by their `id`. */
  readonly tasks: 'number' | 'id';
  /** When the first run began, in milliseconds since the epoch. */
  readonly startedAt: number;
  /** When the last outcome was written, in milliseconds since the epoch. Undefined if there is none. */
  readonly lastAt: number | undefined;
  /** Number of runs that have written to it. */
  readonly runs: number;
  readonly done: number;
  readonly failed: number;
  /** Number of child tasks that have no outcome yet. */
  readonly childrenLeft: number;
  /** How long the tasks ran. Undefined if none of them was measured. */
  readonly ranMs: Percentiles | undefined;
  /** Sum of all running times in milliseconds. */
  readonly busyMs: number;
  /**
   * Number of bytes that were no whole record and were cut off when a run went on, plus those at the end now. They are
   * what is left of a write that a kill or a power loss has interrupted.
   */
  readonly tornBytes: number;
}

/** A journal that is read. Iterate over it for its records, in the order in which they were written. */
export interface JournalContent extends AsyncIterable<JournalRecord> {
  /** Reads the whole file and sums it up. Rejects with `JournalError`. */
  summary(): Promise<JournalSummary>;
}

/**
 * Reads a journal: its records, and what they add up to. A run may write to it meanwhile; what comes later is not read.
 * The memory it takes does not grow with the file.
 *
 * @param path - the file that was given to `fileJournal`.
 * @param options - `serializer`: that of the pool, if it had one. Without it, a record that needs it rejects with a
 * `RearguardError`. With another one, the records reject with a `JournalError`.
 * @returns the records, as an async iterable that can be read any number of times, and `summary()`. Both reject with
 * `JournalError` if the file cannot be read, is no journal, or is damaged. Damage in the part that the disk may not have had
 * yet is no error: that part is left out with a warning, as the next run does.
 * @example
 * {@includeCode ../../../docs/snippets/guides/read-journal.ts}
 */
export function readJournal(path: string, options?: { readonly serializer?: Serializer | undefined }): JournalContent {
  const { serializer } = checkAll(options, { serializer: serializerRule });
  return {
    async *[Symbol.asyncIterator]() {
      for await (const { header, outcomes } of blocks(path)) {
        if (serializer && !canReadJob(serializer, header?.job))
          throw new JournalError(path, `${path}: ${OTHER_SERIALIZER}`);
        for (const line of outcomes) yield toRecord(line, serializer);
      }
    },
    summary: () => sumUp(path),
  };
}

/** Reads the failed records of any journal. A text stands for each task that a serializer has encoded. */
export async function* readFailed(path: string): AsyncGenerator<JournalRecord> {
  const serializer = { encode: String, decode: () => 'a task that needs its serializer' };
  for await (const { outcomes } of blocks(path))
    for (const line of outcomes) if (line.failure !== undefined) yield toRecord(line, serializer);
}

type Line = OutcomeRecord & {
  readonly n?: number;
  readonly id?: string;
  readonly child?: number;
  readonly error?: string;
  readonly attempts?: number;
  /** Without it, `worker`, `at` and `ms` are those of the record before. */
  readonly worker?: number | undefined;
  readonly at?: number | undefined;
  readonly children?: readonly unknown[];
};

function toRecord(line: Line, serializer: Serializer | undefined): JournalRecord {
  const { n, id, child, result, results, task, attempts = 1, worker = 0, at = 0, ms, failure } = line;
  const isFailed = failure !== undefined;
  return {
    number: n,
    id,
    child,
    status: isFailed ? 'failed' : 'done',
    task: fromText(task, serializer),
    results: isFailed ? [] : (results ?? [result]).map((text) => fromText(text, serializer)),
    attempts,
    workerId: worker,
    ranMs: ms,
    at,
    history: isFailed ? historyOf(line, serializer) : [],
  };
}

async function sumUp(path: string): Promise<JournalSummary> {
  const histogram = new DurationHistogram();
  let [runs, done, failed, children, busyMs, tornBytes] = [1, 0, 0, 0, 0, 0];
  let lastAt: number | undefined;
  let header: Header | undefined;
  let first: Line | undefined;
  for await (const lines of blocks(path)) {
    header = lines.header;
    first ??= lines.outcomes[0];
    runs += lines.cuts.length;
    tornBytes += lines.torn;
    for (const cut of lines.cuts) tornBytes += cut;
    for (const { failure, child, children: added, ms, at } of lines.outcomes) {
      if (failure === undefined) done++;
      else failed++;
      children += (added?.length ?? 0) - (child === undefined ? 0 : 1);
      lastAt = at;
      if (ms === undefined) continue;
      busyMs += ms;
      histogram.record(ms);
    }
  }
  // Somebody may have deleted a damaged first line.
  const { job, tasks = first?.id === undefined ? 'number' : 'id', at: startedAt = first?.at ?? 0 } = header ?? {};
  const counts = { runs, done, failed, childrenLeft: children, ranMs: histogram.read(), busyMs, tornBytes };
  return { job: job ? jobName(job) : '', tasks, startedAt, lastAt, ...counts };
}

interface Lines {
  readonly header: Header | undefined;
  readonly outcomes: Line[];
  /** How many bytes each later run has cut off. */
  readonly cuts: number[];
  torn: number;
}

/** Reads a journal block by block, and lets others have a turn between them. @throws JournalError */
async function* blocks(path: string): AsyncGenerator<Lines, void> {
  let file: number;
  try {
    file = openSync(path, 'r');
  } catch (error) {
    throw new JournalError(path, `the journal ${path} cannot be read: ${(error as Error).message}`, { cause: error });
  }
  try {
    const { size } = fstatSync(file);
    const reader = new LineReader(DISK, file, 0, size);
    const header = readHeader(path, reader);
    const scan = new RecordScan();
    let last: Line = { task: undefined };
    let line = header ? 2 : 1;
    for (let goesOn = true; goesOn; ) {
      const lines: Lines = { header, outcomes: [], cuts: [], torn: 0 };
      goesOn = reader.readBlock((bytes, start, end, offset) => {
        if (!scan.read(bytes, start, end)) return reader.stopAt(offset);
        line++;
        if (scan.kind === 'started') {
          const { cut, job } = parse<{ cut: number; job: Job }>(bytes, start, end);
          lines.cuts.push(cut);
          if (header) Object.assign(header, { job });
        } else if (scan.kind !== 'taken' && scan.kind !== 'rearguard') {
          const record = parse<Line>(bytes, start, end);
          last = record.worker === undefined ? { ...record, worker: last.worker, at: last.at, ms: last.ms } : record;
          lines.outcomes.push(last);
        }
        return true;
      });
      if (!goesOn) {
        const rest = judgeRest(path, reader, line, 'give the file that a run has written as its journal');
        lines.torn = await new Promise((resolve, reject) => inTurns(rest, resolve, reject));
        if (lines.torn === size) throw new JournalError(path, `the journal ${path} is empty`);
      }
      yield lines;
      await new Promise((resolve) => setImmediate(resolve));
    }
  } finally {
    closeSync(file);
  }
}
