import { Buffer } from 'node:buffer';
import { createHash } from 'node:crypto';
import type { FailedAttempt } from '../../../base/contract/outcome.js';
import type { SharedOutcome, Task } from '../../../base/contract/task.js';
import { type DuplicateQueue, Duplicates } from '../../../pool/extension.js';
import { decodeFailure, encodeFailure, type Failure } from '../../journal/format/failure-codec.js';
import { joined, piecesOf } from '../protocol/byte-parts.js';
import { decode, encode } from '../protocol/codec.js';
import { STATEMENT_BYTES } from './claim-log.js';
import type { Statement } from './claim-replica.js';
import { type Permit, type Permits, resourceOf } from './permits.js';

/** An outcome may take this share of the stream. */
const MAX_SHARE = 1 / 16;

type Outcome = { readonly value: unknown } | { readonly failure: Failure };

/** Puts a parked leader back into its queue, and tells the plan the outcome of a task. */
type Share = (leader: Task | undefined, task: Task, outcome: SharedOutcome) => void;

interface Interest {
  readonly permit: Permit;
  /** What has arrived of the outcome. */
  pieces: Uint8Array[];
}

/**
 * Finds duplicates among the tasks of all controllers. An id is a lock: its holder executes the task, and gives the
 * outcome to those that wait in line. If it ends without one, the next in line holds the lock.
 */
export class SharedIds extends Duplicates {
  private readonly permits: Permits;
  private readonly share: Share;
  /** By resource, which is also the id of the flight. */
  private readonly interests = new Map<string, Interest>();

  constructor(permits: Permits, share: Share) {
    super();
    this.permits = permits;
    this.share = share;
  }

  /** Undefined if the task has no id. */
  resourceFor(task: Task): string | undefined {
    return this.byTask.get(task.id)?.id;
  }

  permitOf(resource: string): Permit | undefined {
    return this.interests.get(resource)?.permit;
  }

  ask(resource: string, isPassive = false): Permit {
    const interest = this.interests.get(resource) ?? { permit: this.permits.ask(resource, 1, isPassive), pieces: [] };
    this.interests.set(resource, interest);
    return interest.permit;
  }

  release(resource: string): void {
    const permit = this.permitOf(resource);
    this.interests.delete(resource);
    if (permit) this.permits.release(permit);
  }

  override add(task: Task, id: string, queue: DuplicateQueue): void {
    const resource = resourceOf('id', id);
    super.add(task, resource, queue);
    if (this.permits.replica.table.lineOf(resource).size > 0) this.ask(resource, true);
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

  /** Takes a statement of another controller. */
  heard(statement: Statement): void {
    if (statement.type === 'claim') {
      // A task need not be next in its queue to get an outcome.
      const { resource, isPassive } = statement.claim;
      if (!isPassive && this.byId.has(resource)) this.ask(resource, true);
      return;
    }
    if (statement.type !== 'outcome' && statement.type !== 'answer') return;
    const interest = this.interests.get(statement.resource);
    if (interest?.permit.state !== 'waiting') return;
    if (statement.type === 'outcome') {
      if (statement.at === 0) interest.pieces = [];
      interest.pieces.push(statement.bytes);
    } else if (statement.id === interest.permit.claim.id) {
      const bytes = Buffer.concat(interest.pieces);
      if (digestOf(bytes) === statement.digest) this.adopt(statement.resource, decode(bytes) as Outcome);
    }
  }

  private adopt(resource: string, outcome: Outcome): void {
    const flight = this.byId.get(resource);
    const [task] = flight?.members.keys() ?? [];
    if (!task) return;
    if ('value' in outcome) return this.share(flight?.leader, task, { worker: 0, value: outcome.value });
    const history = decodeFailure({ ...outcome.failure, task: task.value });
    this.share(flight?.leader, task, { failed: { ...task, attempts: outcome.failure.attempts, history } });
  }

  private publish(resource: string, outcome: SharedOutcome): void {
    const { table, log } = this.permits.replica;
    const waiting = [...table.lineOf(resource)].filter((id) => id !== this.permitOf(resource)?.claim.id);
    const whole = waiting.length > 0 ? bytesOf(outcome) : undefined;
    if (!whole || whole.length > log.maxBytes * MAX_SHARE) return;
    for (const [at, bytes] of piecesOf([whole], log.entryBytes - STATEMENT_BYTES)
      .map(joined)
      .entries())
      log.say({ type: 'outcome', resource, at, bytes });
    const digest = digestOf(whole);
    for (const id of waiting) log.say({ type: 'answer', id, resource, digest });
  }
}

/** Pieces may be missed, or be mixed with those of a holder that was taken for dead. */
const digestOf = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('base64');

/** Undefined if the outcome cannot travel. The others then execute their own tasks. */
function bytesOf(outcome: SharedOutcome): Uint8Array | undefined {
  try {
    if ('value' in outcome) return encode({ value: outcome.value });
    const { history = [] } = outcome.failed;
    return encode({ failure: encodeFailure(undefined, history.at(-1) as FailedAttempt, history) });
  } catch {
    return undefined;
  }
}
