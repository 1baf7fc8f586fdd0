import type { FailedAttempt } from '../../../base/contract/outcome.js';
import type { SharedOutcome, Task } from '../../../base/contract/task.js';
import { decodeWith, encodeWith, type Serializer } from '../../../base/serialization/serializer.js';
import { canRead, type Sample, sampleOf } from '../../../base/wire/serializer-sample.js';
import { type DuplicateQueue, Duplicates } from '../../../pool/extension.js';
import { decodeFailure, encodeFailure, type Failure } from '../../journal/format/failure-codec.js';
import { decode, encode } from '../protocol/codec.js';
import type { Permit } from './claim-shard.js';
import type { Claim } from './claim-table.js';
import { type Permits, resourceOf } from './permits.js';

type Outcome =
  | { readonly value: unknown; readonly host: string | undefined; readonly sample: Sample }
  | { readonly failure: Failure };

/** Puts a parked leader back into its queue, and tells the plan the outcome of a task. */
type Share = (leader: Task | undefined, task: Task, outcome: SharedOutcome) => void;

/**
 * Finds duplicates among the tasks of all controllers. An id is a lock: its holder executes the task, and gives the
 * outcome to those that wait in line. If it ends without one, the next in line holds the lock.
 */
export class SharedIds extends Duplicates {
  private readonly permits: Permits;
  private readonly share: Share;
  private readonly serializer: Serializer | undefined;
  /** By resource, which is also the id of the flight. */
  private readonly interests = new Map<string, Permit>();

  constructor(permits: Permits, share: Share, serializer?: Serializer) {
    super();
    this.serializer = serializer;
    this.permits = permits;
    this.share = share;
  }

  /** Undefined if the task has no id. */
  resourceFor(task: Task): string | undefined {
    return this.byTask.get(task.id)?.id;
  }

  permitOf(resource: string): Permit | undefined {
    return this.interests.get(resource);
  }

  ask(resource: string, isPassive = false): Permit {
    const permit = this.permitOf(resource) ?? this.permits.ask(resource, 1, isPassive);
    this.interests.set(resource, permit);
    return permit;
  }

  release(resource: string): void {
    const permit = this.permitOf(resource);
    this.interests.delete(resource);
    if (permit) this.permits.release(permit);
  }

  override add(task: Task, id: string, queue: DuplicateQueue): void {
    const resource = resourceOf('id', id);
    super.add(task, resource, queue);
    if (this.permits.lineOf(resource).length > 0) this.ask(resource, true);
  }

  override settle(task: Task, outcome: SharedOutcome, children?: ReadonlySet<Task>): void {
    const resource = this.resourceFor(task);
    super.settle(task, outcome, children);
    if (resource === undefined) return;
    if (this.permitOf(resource)?.state === 'used') this.publish(resource, outcome);
    this.release(resource);
  }

  override cancel(task: Task): ReturnType<Duplicates['cancel']> {
    const flight = this.byTask.get(task.id);
    if (flight && (flight.leader === task || flight.members.size === 1)) this.release(flight.id);
    return super.cancel(task);
  }

  heard(claims: readonly Claim[]): void {
    for (const { id, resource, isPassive, answer } of claims) {
      // A task need not be next in its queue to get an outcome.
      if (!isPassive && this.byId.has(resource) && !this.permits.owns(id)) this.ask(resource, true);
      const permit = this.permitOf(resource);
      if (!answer || permit?.claim.id !== id || permit.state !== 'waiting' || permit.inherited) continue;
      permit.inherited = 'fetching';
      this.permits.outcomes?.get(answer, (bytes) => {
        if (bytes && this.permitOf(resource) === permit) this.adopt(resource, decode(bytes) as Outcome);
        permit.inherited = 'lost';
      });
    }
  }

  private adopt(resource: string, outcome: Outcome): void {
    const flight = this.byId.get(resource);
    const [task] = flight?.members.keys() ?? [];
    if (!task) return;
    if ('value' in outcome) {
      const [value, isRead] = read(outcome.value, outcome.sample, this.serializer);
      return isRead ? this.share(flight?.leader, task, { worker: 0, value, host: outcome.host }) : undefined;
    }
    const history = decodeFailure({ ...outcome.failure, task: task.value });
    this.share(flight?.leader, task, { failed: { ...task, attempts: outcome.failure.attempts, history } });
  }

  /** Keeps the lock until the outcome is stored for those that wait. */
  private publish(resource: string, outcome: SharedOutcome): void {
    const { permits } = this;
    const permit = this.permitOf(resource) as Permit;
    const heirs = permits.lineOf(resource).flatMap(({ id }) => (permits.owns(id) ? [] : id));
    const bytes = heirs.length > 0 ? bytesOf(outcome, this.serializer) : undefined;
    if (!bytes) return;
    this.interests.delete(resource);
    permits.outcomes?.put(permit, bytes, (answer) => {
      if (answer) permit.legacy = { answer, heirs };
      permits.release(permit);
    });
  }
}

/** A controller that cannot decode a result executes its own task. */
function read(data: unknown, sample: Sample, serializer: Serializer | undefined): [value?: unknown, isRead?: true] {
  try {
    return canRead(serializer, sample, 'pool') ? [decodeWith(serializer, data), true] : [];
  } catch {
    return [];
  }
}

/** Undefined if the outcome cannot travel. The others then execute their own tasks. */
function bytesOf(outcome: SharedOutcome, serializer: Serializer | undefined): Uint8Array | undefined {
  try {
    if ('value' in outcome)
      return encode({
        sample: sampleOf(serializer, 'pool'),
        value: encodeWith(serializer, outcome.value),
        host: outcome.host,
      });
    const { history = [] } = outcome.failed;
    return encode({ failure: encodeFailure(undefined, history.at(-1) as FailedAttempt, history) });
  } catch {
    return undefined;
  }
}
