import type { FeedId } from '../base/contract/task.js';
import type { PlanEvent } from './plan/model/events-and-commands.js';
import type { PlanView } from './plan/model/plan-state.js';
import type { Policy } from './plan/policies/policy.js';

/** The policies in their order, or why one of them is missing. */
export type Loaded = { readonly policies: readonly Policy[] } | { readonly error: unknown };

const feedOf = (event: PlanEvent): FeedId | undefined =>
  event.type === 'feed-opened' ? event.feed.id : 'feed' in event ? event.feed : undefined;

/** Keeps new feeds and calls from the plan while policies are being loaded. Tasks that the plan has go on. */
export class LoadingPolicies {
  /** The events that wait, by plan. A stream has one plan for all of its events, and a call has its own. */
  private waiting: PlanEvent[][] = [];
  /** The feeds that wait: a stream with its events, a feed of calls without. */
  private readonly feeds = new Map<FeedId, PlanEvent[] | undefined>();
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

  get isEmpty(): boolean {
    return this.waiting.length === 0;
  }

  /**
   * Returns the events that may be planned now, together. Once one of a feed waits, so do all that follow. But no
   * cancellation waits: it takes the earlier events along, whose tasks then need no policy.
   */
  admit(event: PlanEvent, { feeds }: PlanView): PlanEvent[] {
    const id = feedOf(event);
    if (event.type === 'given-up' || event.type === 'feed-cancelled') return [...this.release(id), event];
    if (id === undefined) return [event];
    // A call must not overtake an earlier one that needs the policy.
    const isNew = event.type === 'feed-opened' || (event.type === 'pulled' && feeds.get(id)?.maxUnsettled === 0);
    if (!isNew && !this.feeds.has(id)) return [event];
    const round = [event];
    const ofStream = this.feeds.get(id);
    if (ofStream) ofStream.push(event);
    else this.waiting.push(round);
    if (isNew) this.feeds.set(id, event.type === 'feed-opened' && event.feed.maxUnsettled > 0 ? round : undefined);
    // Some of these calls may be running.
    return event.type === 'tasks-cancelled' ? [event] : [];
  }

  /**
   * Returns the events of each plan. One plan for each call keeps their order across feeds. But what was cancelled
   * meanwhile must not start, so all events up to the last cancellation are planned together.
   */
  rounds(): PlanEvent[][] {
    const { waiting } = this;
    const count = 1 + waiting.findLastIndex(([first]) => first?.type === 'tasks-cancelled');
    return [waiting.slice(0, count).flat(), ...waiting.slice(count)];
  }

  /** Returns the events of a feed, which waits no longer. Without an id all do, and the policies are not needed. */
  private release(id: FeedId | undefined): PlanEvent[] {
    const isReleased = ([first]: PlanEvent[]): boolean => id === undefined || feedOf(first as PlanEvent) === id;
    const events = this.waiting.filter(isReleased).flat();
    this.waiting = this.waiting.filter((round) => !isReleased(round));
    if (id !== undefined) this.feeds.delete(id);
    else {
      this.feeds.clear();
      this.isOver = true;
    }
    return events;
  }

  private end(loaded: Loaded): void {
    if (this.isOver) return;
    this.isOver = true;
    this.done(loaded);
  }
}
