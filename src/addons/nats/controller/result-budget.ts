import { DEFAULT_BYTES, type Dispatcher, type FeedView, MAX_CREDIT, taskOf } from '../../../pool/extension.js';
import type { Answer } from '../protocol/messages.js';

/** Weight of a smaller result in the estimate. A larger one counts at once. */
const WEIGHT = 0.1;

export interface ResultBudgetConfig {
  readonly resultCapacity: number;
  /** Bytes of results that may be under way or wait, beyond one result for each slot. */
  readonly queueBytes: number;
  readonly isOrdered: boolean;
  slots(): number;
  feed(): FeedView | undefined;
  /** Tells the plan how much room is not to be used. */
  withhold(count: number): void;
}

/** Lowers the number of results that may be under way or wait, so that they fit into memory and into their stream. */
export class ResultBudget {
  /** Size of the result stream. */
  storageBytes: number = Number.POSITIVE_INFINITY;
  private readonly config: ResultBudgetConfig;
  private resultBytes = 0;
  private withheld = 0;
  /** The stream is ordered, and its tasks give several results. */
  private hasHead = false;

  constructor(config: ResultBudgetConfig) {
    this.config = config;
  }

  measured(bytes: number, count: number, areSeveral: boolean): void {
    const { resultCapacity, queueBytes, isOrdered, slots, withhold } = this.config;
    const size = bytes / count;
    this.resultBytes = Math.max(size, this.resultBytes + WEIGHT * (size - this.resultBytes));
    const fitting = Math.min(slots() + queueBytes / this.resultBytes, this.storageBytes / 2 / this.resultBytes);
    const capacity = Math.max(1, Math.floor(fitting), this.neededByGenerators(areSeveral ? count : 0));
    const surplus = resultCapacity - capacity;
    const withheld = Math.max(0, this.hasHead || (isOrdered && areSeveral) ? this.sparingHead(surplus) : surplus);
    if (withheld === this.withheld) return;
    this.withheld = withheld;
    withhold(withheld);
  }

  /** The task whose turn it is counts on a share of the room, whatever the others hold. Only free room beyond it may be withheld. */
  private sparingHead(surplus: number): number {
    const feed = this.config.feed();
    if (!feed) return 0;
    const used = feed.inFlight + feed.outstandingResultCredit + feed.unconsumed + feed.withheld;
    const spare = feed.resultCapacity - used - MAX_CREDIT;
    // The share is set aside once. If it is not free later, that task uses it.
    const more = this.hasHead ? Math.max(0, spare) : spare;
    this.hasHead = true;
    return Math.min(surplus - MAX_CREDIT, this.withheld + more);
  }

  /** Tasks that wait behind a generator keep their room until it has ended. So it needs room beyond theirs. */
  private neededByGenerators(arrivingParts: number): number {
    const feed = this.config.feed();
    if (!feed || arrivingParts + feed.emittingTasks.size === 0) return 0;
    const needed = feed.inFlight + feed.outstandingResultCredit - arrivingParts + 1;
    return arrivingParts > 0 ? needed : Math.min(needed, this.config.resultCapacity - this.withheld);
  }
}

/** Keeps a budget for each stream of a pool that stores nothing, and returns what takes the size of an answer. */
export function streamBudgets(
  dispatcher: Dispatcher,
  queueBytes: number = DEFAULT_BYTES,
): (answer: Answer, bytes: number) => void {
  const budgets = new WeakMap<FeedView, ResultBudget>();
  const measured = (slot: number, lease: number, ...size: Parameters<ResultBudget['measured']>): void => {
    const { state } = dispatcher;
    const task = taskOf(state.workers.get(slot), lease);
    const feed = task && state.feeds.get(task.feed);
    if (!feed || feed.maxUnsettled === 0) return;
    const budget =
      budgets.get(feed) ??
      new ResultBudget({
        resultCapacity: feed.resultCapacity,
        queueBytes,
        isOrdered: feed.order !== undefined,
        slots: () => state.addedSlots,
        feed: () => feed,
        withhold: (count) => dispatcher.apply({ type: 'withheld', feed: feed.id, count }),
      });
    budgets.set(feed, budget);
    budget.measured(...size);
  };
  return (answer, bytes) => {
    const frame = answer.type === 'frame' ? answer.frame : undefined;
    if (frame?.type === 'outcomes') measured(answer.slot, frame.leases as number, bytes, frame.values.length, false);
    if (frame?.type === 'parts')
      for (const [lease, , values] of frame.runs) measured(answer.slot, lease, bytes, values.length || 1, true);
  };
}
