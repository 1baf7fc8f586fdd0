import type { ResultConsumer } from '../../pool/extension.js';

/** A result on its way to the consumer, with the place of its outcome in the journal. */
export class Receipt {
  value: unknown;
  readonly outcome: number | SeveralResults;

  constructor(value: unknown, outcome: number | SeveralResults) {
    this.value = value;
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
  /** Number of outcomes of earlier runs that were delivered again, and that the consumer has not taken. */
  restoring = 0;
  private readonly changed: () => void;
  private readonly passing: () => void;
  /** Number of outcomes that were there when this run began. */
  private earlier = 0;
  /** The outcomes from here on are being delivered at this moment, and nearly always taken at once and in order. */
  private expected = 0;
  private end = 0;
  /** The same of the deliveries that were interrupted by this one. */
  private readonly interrupted: (readonly [number, number])[] = [];
  /** The last result that a loop has got. It is at work on it until it asks for the next one. */
  private inHand: number | SeveralResults | undefined;
  private isOver = false;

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
    const { inHand } = this;
    const place = typeof inHand === 'object' ? inHand.outcome : inHand;
    if (place !== undefined) yield place;
  }

  /** The stream has ended, or its consumer has left. What a loop gets from now on counts at once, because nobody hears of its next turn. */
  over(): void {
    this.isOver = true;
    this.inHand = undefined;
  }

  /** Goes on with what an earlier run has left. */
  resume({ count, waiting }: Pick<TakenOutcomes, 'count' | 'waiting'>): void {
    this.count = count;
    this.earlier = count;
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
    if (outcome < this.earlier) this.restoring--;
    this.changed();
  }

  /**
   * Returns the consumer as the sink sees it: it gets receipts, and passes on what is in them. A consumer of values may
   * also get results without one, if it takes them at once and in order.
   */
  target(target: ResultConsumer): ResultConsumer {
    const taken = this;
    if (target.wanted === 'pulled values') {
      const { consumer } = target;
      return {
        wanted: 'pulled values',
        consumer: {
          attach: (buffer) =>
            consumer.attach({
              get size() {
                return buffer.size;
              },
              take() {
                taken.passing();
                const { value, outcome } = buffer.take() as Receipt;
                taken.take(outcome);
                if (!taken.isOver) taken.inHand = outcome;
                return value;
              },
            }),
          arrived: () => consumer.arrived(),
        },
      };
    }
    if (target.wanted === 'values') {
      const { consumer } = target;
      return {
        wanted: 'values',
        consumer: {
          get closed() {
            return consumer.closed;
          },
          outlet: consumer.outlet,
          keep(given) {
            if (given instanceof Receipt) return given;
            taken.waiting.add(taken.expected);
            return new Receipt(given, taken.expected++);
          },
          next(given) {
            taken.passing();
            if (!(given instanceof Receipt)) {
              consumer.next(given);
              taken.expected++;
              return;
            }
            consumer.next(given.value);
            taken.take(given.outcome);
          },
        },
      };
    }
    const { consumer } = target;
    return {
      wanted: 'outcomes',
      consumer: {
        get closed() {
          return consumer.closed;
        },
        outlet: consumer.outlet,
        keep: (given) => given,
        next(given) {
          taken.passing();
          if (given.status !== 'done') return consumer.next(given);
          const { value, outcome } = given.value as Receipt;
          consumer.next({ ...given, value });
          taken.take(outcome);
        },
      },
    };
  }
}
