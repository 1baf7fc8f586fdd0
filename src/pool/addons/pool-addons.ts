import { KeyPolicy } from '../../addons/keys/key-policy.js';
import { UserPolicies } from '../../addons/policies/user-policies.js';
import { WindowPolicy } from '../../addons/windows/window-policy.js';
import type { SolverOffer } from '../../base/contract/solver.js';
import type { QueueKind } from '../../base/contract/task-queue.js';
import type { Dispatcher } from '../../dispatch/dispatcher.js';
import type { Policy } from '../../dispatch/plan/policies/policy.js';
import { makeQueue } from '../../dispatch/queue/make-queue.js';
import { FIFO } from '../calls/run-calls.js';
import type { CheckedPoolOptions } from '../options/check-options.js';
import { routingOf } from '../options/routing-option-rules.js';
import { windowMismatch } from '../options/window-option-rules.js';
import type { FeedQueue, Intake } from '../pool-types.js';
import { windowIntake } from './window-intake.js';

/** Knows which option needs which add-on, and gives a pool their policies when they are first needed. */
export class PoolAddons {
  /** Undefined if streams and calls enter the pool as they are. */
  readonly intake: Intake | undefined;
  private readonly options: CheckedPoolOptions;
  private readonly dispatcher: Dispatcher;
  private hasKeys = false;

  constructor(options: CheckedPoolOptions, dispatcher: Dispatcher) {
    this.options = options;
    this.dispatcher = dispatcher;
    const { window, policies } = options;
    this.intake = window && windowIntake(window);
    // The queue of the first policy is around those of all others.
    if (window) this.add(new WindowPolicy(window));
    if (policies?.length) this.add(new UserPolicies(policies.map((make) => make())));
  }

  /** Returns the queue of a feed that is about to open. */
  queueOf(queueKind: QueueKind): FeedQueue {
    if ((queueKind.keyed || queueKind.routing) && !this.hasKeys) this.useKeys(new KeyPolicy());
    return { queue: makeQueue(queueKind), queueKind };
  }

  /** @param isRouted - the calls have a key, an affinity or an id */
  queueOfCalls(isRouted: boolean): FeedQueue {
    return this.queueOf(isRouted ? { ...FIFO, routing: routingOf(this.options) } : FIFO);
  }

  /** Sets the policy for keys, affinity and ids, before any task has one. */
  useKeys(policy: Policy): void {
    this.hasKeys = true;
    this.add(policy);
  }

  /** Returns the error of a pool whose options do not fit what its workers offer. */
  misfit(offer: SolverOffer | undefined): Error | undefined {
    const { window } = this.options;
    return (offer === 'batch') === (window !== undefined) ? undefined : windowMismatch(window);
  }

  private add(policy: Policy): void {
    this.dispatcher.record({ type: 'policy-added', policy });
  }
}
