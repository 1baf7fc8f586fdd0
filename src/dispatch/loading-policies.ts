import type { FeedId } from '../base/contract/task.js';
import type { PlanEvent } from './plan/model/events-and-commands.js';
import type { PlanView } from './plan/model/plan-state.js';
import type { Policy } from './plan/policies/policy.js';

/** The policies in their order, or why one of them is missing. */
export type Loaded = { readonly policies: readonly Policy[] } | { readonly error: unknown };

const ENDINGS: readonly PlanEvent['type'][] = ['tasks-cancelled', 'feed-cancelled', 'feed-drained'];

/** Keeps new feeds and calls from the plan while policies are being loaded. Tasks that the plan has go on. */
export class LoadingPolicies {
  /** The events that wait, in their order. */
  readonly events: PlanEvent[] = [];
  private readonly feeds = new Set<FeedId>();
  private readonly policies: (Policy | PromiseLike<Policy>)[] = [];
  private readonly done: (loaded: Loaded) => void;
  private isOver = false;

  /** @param done - called once, when all policies are there or one has failed */
  constructor(done: (loaded: Loaded) => void) {
    this.done = done;
  }

  add(policy: Policy | PromiseLike<Policy>): void {
    const count = this.policies.push(policy);
    void Promise.all(this.policies).then(
      (policies) => count === this.policies.length && this.end({ policies }),
      (error: unknown) => this.end({ error }),
    );
  }

  /** Returns true if the event has to wait. Once one of a feed does, so do all that follow. */
  keeps(event: PlanEvent, { feeds }: PlanView): boolean {
    if (!('feed' in event)) return false;
    const id = event.type === 'feed-opened' ? event.feed.id : event.feed;
    // A call must not overtake an earlier one that needs the policy.
    const isNew = event.type === 'feed-opened' || (event.type === 'pulled' && feeds.get(id)?.maxUnsettled === 0);
    if (isNew) this.feeds.add(id);
    return this.feeds.has(id) && this.events.push(event) > 0;
  }

  /**
   * Returns the events of each plan. One plan for each keeps the order of calls across feeds. But what was cancelled
   * meanwhile must not start, so all events up to the last such one are planned together.
   */
  rounds(): PlanEvent[][] {
    const { events } = this;
    const count = 1 + events.findLastIndex(({ type }) => ENDINGS.includes(type));
    return [events.slice(0, count), ...events.slice(count).map((event) => [event])];
  }

  private end(loaded: Loaded): void {
    if (this.isOver) return;
    this.isOver = true;
    this.done(loaded);
  }
}
