import { Claim } from '../../base/interop/claim.js';

/** A result or an error on its way to the consumer, with the place of its outcome in the journal. */
export class Receipt {
  /** What `processResult` has made of the original. */
  value: unknown;
  readonly original: unknown;
  readonly outcome: number | SeveralResults;
  /** It was read from the file. */
  isRestored = false;
  /** The consumer has it already. It comes again only so that its task is acknowledged. */
  wasTaken = false;

  constructor(value: unknown, outcome: number | SeveralResults) {
    this.value = value;
    this.original = value;
    this.outcome = outcome;
  }
}

/** The results of one task that gives several. The consumer has its outcome once it has taken all of them. */
export interface SeveralResults {
  /** Number of results that the consumer has not taken. */
  open: number;
  /** Place of the outcome in the journal, once it is there. */
  outcome: number | undefined;
}

/** Counts which outcomes the consumer has taken. */
export class TakenOutcomes {
  /** Number of outcomes in the journal. */
  count = 0;
  /** Those that the consumer has not taken. */
  waiting: Set<number> = new Set();
  /** Number of receipts that were read from the file, and have not reached the consumer. */
  restoring = 0;
  /** Results that wait for a loop. */
  buffer: { readonly size: number } | undefined;
  readonly changed: () => void;
  readonly passing: () => void;
  /** Number of results that the consumer is at work on. */
  private claims = 0;
  /** The outcomes from here on are being delivered at this moment, and nearly always taken at once and in order. */
  expected = 0;
  private end = 0;
  /** The same of the deliveries that were interrupted by this one. */
  private readonly interrupted: (readonly [number, number])[] = [];

  /** `changed` is called when the journal should be told, and `passing` before each result that the consumer gets. */
  constructor(changed: () => void, passing: () => void = () => undefined) {
    this.changed = changed;
    this.passing = passing;
  }

  /** Returns the places of all outcomes that the consumer does not have at this moment, or is at work on. */
  *missing(): Generator<number, void> {
    yield* this.waiting;
    for (const [from, end] of [...this.interrupted, [this.expected, this.end] as const]) {
      for (let at = from; at < end; at++) yield at;
    }
  }

  /** Whether the consumer has taken the outcome with this place. */
  has(place: number): boolean {
    const ranges = [...this.interrupted, [this.expected, this.end] as const];
    return !this.waiting.has(place) && !ranges.some(([from, end]) => place >= from && place < end);
  }

  /** Whether the consumer may still take a result that it was given. */
  get isAtWork(): boolean {
    return this.claims > 0 || (this.buffer?.size ?? 0) > 0;
  }

  /** Returns the ticket of a result that the consumer is at work on. */
  claim(outcome: number | SeveralResults): Claim {
    this.claims++;
    return new Claim((isDone) => {
      this.claims--;
      if (isDone) this.take(outcome);
      this.changed();
    });
  }

  /** Returns the place of the outcome that is being delivered, and lets it wait. */
  holdNext(): number {
    this.waiting.add(this.expected);
    return this.expected++;
  }

  /** A receipt has reached the consumer. If that was done with it at once, it `isTaken`. */
  reached({ outcome, isRestored }: Receipt, isTaken: boolean): void {
    if (isTaken) this.take(outcome);
    if (!isRestored) return;
    this.restoring--;
    this.changed();
  }

  /** Goes on with what an earlier run has left. */
  resume({ count, waiting }: Pick<TakenOutcomes, 'count' | 'waiting'>): void {
    this.count = count;
    this.waiting = waiting;
  }

  /** Delivers outcomes with these places. What the consumer does not take meanwhile is waiting. */
  during(from: number, end: number, deliver: () => number): number {
    const outer = [this.expected, this.end] as const;
    this.interrupted.push(outer);
    this.expected = from;
    this.end = end;
    try {
      return deliver();
    } finally {
      while (this.expected < end) this.waiting.add(this.expected++);
      [this.expected, this.end] = outer;
      this.interrupted.pop();
      this.changed();
    }
  }

  /** Outcomes with these places are in the journal, and not delivered yet. */
  hold(from: number, end: number): void {
    for (let at = from; at < end; at++) this.waiting.add(at);
  }

  release(from: number, end: number): void {
    for (let at = from; at < end; at++) this.waiting.delete(at);
  }

  take(outcome: number | SeveralResults): void {
    if (typeof outcome === 'number') this.takeAt(outcome);
    else if (--outcome.open === 0 && outcome.outcome !== undefined) this.takeAt(outcome.outcome);
  }

  private takeAt(outcome: number): void {
    if (outcome === this.expected && outcome < this.end) {
      this.expected++;
      return;
    }
    // Taken out of turn: all before it are waiting now.
    if (outcome > this.expected && outcome < this.end) {
      while (this.expected < outcome) this.waiting.add(this.expected++);
      this.expected++;
      return;
    }
    this.waiting.delete(outcome);
    this.changed();
  }
}
