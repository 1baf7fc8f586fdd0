import type { Observer } from '../../../base/contract/pool-observer.js';
import { taskText, truncated } from '../report/task-text.js';
import type { AnyStatus } from './status-figures.js';

export const SAMPLE_MS = 1_000;
export const MOST_SAMPLES = 60;
const MOST_DEAD_LETTERS = 20;
/** The rates that are shown as numbers cover so many samples. */
const RATE_SAMPLES = 5;

/** A dead letter as text, so that the task itself is not kept. */
interface ShownLetter {
  readonly task: string;
  readonly error: string;
  readonly attempts: number;
}

interface Sample {
  readonly at: number;
  readonly finished: number;
  readonly byWorker: ReadonlyMap<number, number>;
}

/** What the board shows of the past: rates, and the latest dead letters. Its size is bounded. */
export class BoardHistory {
  /** Tasks a second between one sample and the next, oldest first. */
  readonly rates: number[] = [];
  /** Latest first. */
  readonly deadLetters: ShownLetter[] = [];
  private readonly samples: Sample[] = [];

  readonly observer: Observer = {
    // A new run of a mission counts from 0.
    attached: () => void this.deadLetters.splice(0),
    failed: ({ value }, { error, attempt }) => {
      this.deadLetters.unshift({ task: taskText(value), error: truncated(String(error)), attempts: attempt });
      this.deadLetters.splice(MOST_DEAD_LETTERS);
    },
  };

  sample(status: AnyStatus, at: number): void {
    const finished = 'pulled' in status ? status.done + status.failed : status.done;
    this.samples.push({ at, finished, byWorker: new Map(status.workers.map(({ id, tasks }) => [id, tasks])) });
    if (this.samples.length > RATE_SAMPLES + 1) this.samples.shift();
    if (this.samples.length > 1) this.rates.push(this.rate(undefined, this.samples.at(-2)));
    if (this.rates.length > MOST_SAMPLES) this.rates.shift();
  }

  /** Tasks a second: of one worker or host, or of all. */
  rate(worker?: number, from: Sample | undefined = this.samples[0]): number {
    const to = this.samples.at(-1);
    if (!from || !to || to.at <= from.at) return 0;
    const count = (of: Sample): number => (worker === undefined ? of.finished : (of.byWorker.get(worker) ?? 0));
    return (Math.max(count(to) - count(from), 0) * 1000) / (to.at - from.at);
  }
}
