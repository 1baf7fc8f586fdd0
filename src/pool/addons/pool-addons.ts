import { ADDONS } from '#addons';
import type { SolverOffer } from '../../base/contract/solver.js';
import type { QueueKind } from '../../base/contract/task-queue.js';
import { RearguardError } from '../../base/errors/error-classes.js';
import { isThenable } from '../../base/interop/is-thenable.js';
import type { Dispatcher } from '../../dispatch/dispatcher.js';
import type { Policy } from '../../dispatch/plan/policies/policy.js';
import { makeQueue } from '../../dispatch/queue/make-queue.js';
import { refusal } from '../../platform/option-rules.js';
import { FIFO } from '../calls/run-calls.js';
import type { CheckedPoolOptions } from '../options/check-options.js';
import { routingOf } from '../options/routing-option-rules.js';
import { windowMismatch } from '../options/window-option-rules.js';
import type { FeedQueue, Intake } from '../pool-types.js';
import type { AddonTable } from './eager-addons.js';
import { windowIntake } from './window-intake.js';

let table = ADDONS;

/** Lets all pools from now on take their add-ons from this table. */
export function takeAddonsFrom(other: AddonTable): void {
  table = other;
}

function checkPolicy<P>(made: P): P {
  if (typeof made === 'object' && made !== null && !isThenable(made)) return made;
  throw refusal('policies', made, 'functions that each return an object with queued, left or review');
}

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
    if (window) this.add('window', table.windows(), (Windows) => new Windows(window));
    const own = policies?.map((make) => checkPolicy(make()));
    if (own?.length) this.add('policies', table.policies(), (Policies) => new Policies(own));
  }

  /** Returns the queue of a feed that is about to open. */
  queueOf(queueKind: QueueKind): FeedQueue {
    if ((queueKind.keyed || queueKind.routing) && !this.hasKeys) {
      this.hasKeys = true;
      this.add('key, affinity or id', table.keys(), (Keys) => new Keys());
    }
    return { queue: makeQueue(queueKind), queueKind };
  }

  /** @param isRouted - the calls have a key, an affinity or an id */
  queueOfCalls(isRouted: boolean): FeedQueue {
    return this.queueOf(isRouted ? { ...FIFO, routing: routingOf(this.options) } : FIFO);
  }

  /** Sets the policy for keys, affinity and ids, before any task has one. */
  useKeys(policy: Policy): void {
    this.hasKeys = true;
    this.dispatcher.addPolicy(policy);
  }

  /** Returns the error of a pool whose options do not fit what its workers offer. */
  misfit(offer: SolverOffer | undefined): Error | undefined {
    const { window } = this.options;
    return (offer === 'batch') === (window !== undefined) ? undefined : windowMismatch(window);
  }

  private add<Addon>(option: string, addon: Addon | Promise<Addon>, make: (addon: Addon) => Policy): void {
    if (!isThenable(addon)) return this.dispatcher.addPolicy(make(addon));
    const notLoaded = (cause: unknown): never => {
      throw new RearguardError(`the code for the option ${option} could not be loaded`, { cause });
    };
    this.dispatcher.addPolicy((addon as Promise<Addon>).then(make, notLoaded));
  }
}
