// `trace`: streams the attempts of a run into a file that Perfetto and Chrome can show.
//
// In the Trace Event Format, `ph` is the kind of an event: `X` has a duration, `i` is an instant, and `M` names a
// process or a thread. `ts` and `dur` are in µs. Viewers draw a _row_ for each thread id, `tid`. A lane (see
// `attempts.ts`) has one row, or several if its worker runs tasks concurrently.

import { closeSync, writeSync } from 'node:fs';
import { describeThrown, originalError } from '../../errors.js';
import { checkAll, flag, optional } from '../../options/rules.js';
import type { LostWorker, Reportable, RunEvents, TimedAttempt, TraceOptions } from './attempts.js';
import { observeInto, openOutput, taskText } from './attempts.js';

/**
 * Writes a timeline of a run in the Trace Event Format: open the file with https://ui.perfetto.dev, or in Chrome with
 * `chrome://tracing`.
 *
 * A worker and its replacements share a slot, which appears as a thread. Each attempt is an event named after its task,
 * with its `workerId`. Lost workers are marked. After 500,000 attempts, short ones are merged into one event per 10 ms.
 * The file is written incrementally, at about 150 bytes per event, and remains readable if the process is killed.
 *
 * Call `trace` before the run starts, because earlier events are not recorded. It ends with the pool or the process.
 *
 * @param pool - what `createPool` or `workerPool` returned.
 * @param file - path of the file. An existing file is replaced. Each run of a `workerPool` overwrites the previous
 *   trace.
 * @param options - whether the content of tasks is shown.
 * @returns a function that ends the trace, for a pool that stays open.
 * @throws OptionError: `pool` is not a pool, an option is unknown or invalid, or the file cannot be written.
 * @example
 * {@includeCode ../../../docs/assets/snippets/guides/report.ts}
 */
export function trace(pool: Reportable, file: string | URL, options?: TraceOptions): () => void {
  const checked = checkAll(options, { includeTasks: optional(flag) });
  return observeInto(file, pool, () => new TraceWriter(openOutput(file), checked));
}

/** Maximum number of attempts written as individual events. Trace viewers become slow with more. */
const MAX_INDIVIDUAL_EVENTS = 500_000;
/** The length in ms at which an event for merged attempts is written. */
const SUMMARY_MS = 10;
/** The text is written once it is longer than this. */
const FLUSH_LENGTH = 64 * 1024;
/**
 * Attempts that follow each other may seem to overlap by this much, in µs, because their times come from two clocks.
 * Viewers would draw them as one inside the other.
 */
const OVERLAP_US = 500;
/** Maximum number of rows for a worker that runs tasks concurrently. */
const MAX_ROWS = 1_000;

/** Short attempts of one lane that will be written as a single event. */
interface Summary {
  readonly from: number;
  to: number;
  count: number;
}

/** Writes the events of one run into an open file, and closes it. A task that never ran is not part of the trace. */
export class TraceWriter implements RunEvents {
  private readonly file: number;
  private readonly options: TraceOptions;
  private readonly maxIndividualEvents: number;
  private text = '[\n{"name":"process_name","ph":"M","pid":1,"args":{"name":"rearguard"}}';
  private individualEvents = 0;
  /** For each row of each lane, when its last event has ended, in µs. */
  private readonly rows: number[][] = [];
  private readonly summaries: (Summary | undefined)[] = [];

  constructor(file: number, options: TraceOptions = {}, maxIndividualEvents: number = MAX_INDIVIDUAL_EVENTS) {
    this.file = file;
    this.options = options;
    this.maxIndividualEvents = maxIndividualEvents;
  }

  attempt({ lane, workerId, from, to, end, task, failure }: TimedAttempt): void {
    // Beyond the limit, only failed and long attempts still get events of their own.
    if (this.individualEvents >= this.maxIndividualEvents && end === 'done' && to - from < SUMMARY_MS) {
      this.summarize(lane, from, to);
      return;
    }
    this.individualEvents++;
    const args = {
      task: taskText(task, this.options),
      workerId,
      attempt: failure?.attempt ?? task.attempts + 1,
      ...(failure && { error: describeThrown(originalError(failure.error)) }),
    };
    this.event(lane, from, to, args.task.slice(0, 60), args, end);
  }

  lost({ lane, workerId, at, reason }: LostWorker): void {
    // The marker must not occupy its row, because the attempt that crashed is reported after it.
    // If the lane has no row yet, an empty interval creates one.
    const tid = this.rows[lane] ? threadIdOf(lane, 0) : this.assignRow(lane, 0, 0).tid;
    const ts = Math.round(at * 1_000);
    this.write({ name: `worker lost: ${reason}`, ph: 'i', s: 't', ts, pid: 1, tid, args: { workerId } });
  }

  over(): void {
    for (const lane of this.summaries.keys()) this.endSummary(lane);
    this.flush('\n]\n');
    closeSync(this.file);
  }

  /** Merges a short attempt into the lane's summary, or begins another if that would span `SUMMARY_MS` or more. */
  private summarize(lane: number, from: number, to: number): void {
    const summary = this.summaries[lane];
    if (summary && to - summary.from < SUMMARY_MS) {
      summary.to = Math.max(summary.to, to);
      summary.count++;
      return;
    }
    this.endSummary(lane);
    this.summaries[lane] = { from, to, count: 1 };
  }

  private endSummary(lane: number): void {
    const summary = this.summaries[lane];
    this.summaries[lane] = undefined;
    if (summary) this.event(lane, summary.from, summary.to, `${summary.count} tasks`, {}, 'done');
  }

  private event(lane: number, from: number, to: number, name: string, args: object, cat: string): void {
    this.write({ name, cat, ph: 'X', ...this.assignRow(lane, from, to), pid: 1, args });
  }

  /**
   * Returns the row of an event, and its times in whole microseconds. Events of one row may not overlap, so tasks that
   * run at the same time get rows of their own.
   */
  private assignRow(lane: number, from: number, to: number): { ts: number; dur: number; tid: number } {
    this.rows[lane] ??= [];
    const rows = this.rows[lane] as number[];
    const startedAt = Math.round(from * 1_000);
    let row = rows.findIndex((rowEnd) => rowEnd <= startedAt + OVERLAP_US);
    if (row < 0) {
      // All rows are occupied, so another is added and named. At the limit, the last row is used again.
      row = Math.min(rows.length, MAX_ROWS - 1);
      const name = `slot ${lane + 1}${row > 0 ? ` (${row + 1})` : ''}`;
      this.write({ name: 'thread_name', ph: 'M', pid: 1, tid: threadIdOf(lane, row), args: { name } });
    }
    // If the event still overlaps the previous one in its row, its start is moved behind that one.
    const ts = Math.max(startedAt, rows[row] ?? 0);
    const end = Math.max(ts, Math.round(to * 1_000));
    rows[row] = end;
    return { ts, dur: end - ts, tid: threadIdOf(lane, row) };
  }

  private write(event: object): void {
    this.text += `,\n${JSON.stringify(event)}`;
    if (this.text.length > FLUSH_LENGTH) this.flush('');
  }

  private flush(end: string): void {
    writeSync(this.file, this.text + end);
    this.text = '';
  }
}

const threadIdOf = (lane: number, row: number): number => lane * MAX_ROWS + row + 1;
