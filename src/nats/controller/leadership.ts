import type { KV } from '@nats-io/kv';
import { ReplacedError } from '../nats-errors.js';
import { REQUEST_MS } from '../store/run-streams.js';
import { isMissing, isTransient, isWrongSequence, pause } from '../store/transient-errors.js';
import { type ConsumedPosition, NOTHING_TAKEN } from './ack-floor.js';

const KEY = 'lead';
const POLLS_PER_TIMEOUT = 8;

/** The leader of a run and its position in the results. Both are in one record, so only the leader can store a position. */
interface LeadRecord {
  /** Id of the leading controller. Undefined if it has left in order, so the lead is free. */
  readonly by: string | undefined;
  readonly epoch: number;
  readonly taken: ConsumedPosition;
  readonly isOver: boolean;
}

const decode = (text: string): LeadRecord => JSON.parse(text) as LeadRecord;

/** The lead of a run, held by this controller until another one takes over. */
export class Leadership {
  readonly epoch: number;
  /** Position of the consumer when this controller took the lead. */
  readonly begin: ConsumedPosition;
  private readonly kv: KV;
  private readonly controllerId: string;
  private readonly leaseTimeout: number;
  private revision: number;
  private writtenAt: number;
  private lastWrite: Promise<void> = Promise.resolve();

  constructor(kv: KV, controllerId: string, leaseTimeout: number, record: LeadRecord, revision: number) {
    this.kv = kv;
    this.controllerId = controllerId;
    this.leaseTimeout = leaseTimeout;
    this.epoch = record.epoch;
    this.begin = record.taken;
    this.revision = revision;
    this.writtenAt = performance.now();
  }

  /** Whether no other controller can have taken the lead. False after a long silence, such as a suspended process: then a write must confirm it. */
  get isCertain(): boolean {
    return performance.now() - this.writtenAt < this.leaseTimeout;
  }

  /**
   * Stores the position of the consumer. Writes are done one after the other.
   *
   * @throws ReplacedError: another controller has taken the lead. If the server does not answer, the error of the NATS client.
   */
  write(taken: ConsumedPosition, end?: 'left' | 'over'): Promise<void> {
    this.lastWrite = this.lastWrite.catch(() => undefined).then(() => this.put(taken, end));
    return this.lastWrite;
  }

  private async put(taken: ConsumedPosition, end: 'left' | 'over' | undefined): Promise<void> {
    const at = performance.now();
    const by = end === 'left' ? undefined : this.controllerId;
    const record: LeadRecord = { by, epoch: this.epoch, taken, isOver: end === 'over' };
    try {
      this.revision = await this.kv.update(KEY, JSON.stringify(record), this.revision, REQUEST_MS);
    } catch (error) {
      if (!isWrongSequence(error)) throw error;
      await this.refreshRevision();
      return this.put(taken, end);
    }
    this.writtenAt = at;
  }

  /** Reads the revision again: a write of our own may have changed it although its reply was lost. */
  private async refreshRevision(): Promise<void> {
    const entry = await this.kv.get(KEY);
    const record = entry && decode(entry.string());
    if (!entry || record?.by !== this.controllerId || record.epoch !== this.epoch) {
      throw new ReplacedError('another controller has taken this run over: this one was silent for too long');
    }
    if (entry.revision > this.revision) this.revision = entry.revision;
    else await pause(REQUEST_MS / POLLS_PER_TIMEOUT);
  }
}

/**
 * Waits until the lead is free and takes it: at once if no controller has it, or when its owner was silent for `leaseTimeout`.
 *
 * @returns `over` if the run has ended; undefined if `signal` was aborted.
 */
export async function acquireLeadership(
  kv: KV,
  controllerId: string,
  leaseTimeout: number,
  signal: AbortSignal,
): Promise<Leadership | 'over' | undefined> {
  let seen: { readonly revision: number; readonly at: number } | undefined;
  while (!signal.aborted) {
    try {
      const entry = await kv.get(KEY);
      const live = entry?.operation === 'PUT' ? entry : undefined;
      const record = live && decode(live.string());
      if (record?.isOver || (!record && seen)) return 'over';
      if (record?.by !== undefined && seen?.revision !== live?.revision) {
        seen = { revision: live?.revision ?? 0, at: performance.now() };
      }
      const isFree = record?.by === undefined || (seen && performance.now() - seen.at >= leaseTimeout);
      if (isFree) {
        const mine = {
          by: controllerId,
          epoch: (record?.epoch ?? 0) + 1,
          taken: record?.taken ?? NOTHING_TAKEN,
          isOver: false,
        };
        const text = JSON.stringify(mine);
        const revision = live ? await kv.update(KEY, text, live.revision, REQUEST_MS) : await kv.create(KEY, text);
        return new Leadership(kv, controllerId, leaseTimeout, mine, revision);
      }
    } catch (error) {
      if (seen && (await isGone(kv, error))) return 'over';
      if (!isWrongSequence(error) && !isTransient(error)) throw error;
    }
    await pause(leaseTimeout / POLLS_PER_TIMEOUT);
  }
  return undefined;
}

/** Whether the bucket was deleted. A request to a deleted bucket may only time out, so this asks for its status, too. */
async function isGone(kv: KV, error: unknown): Promise<boolean> {
  if (isMissing(error)) return true;
  try {
    await kv.status();
  } catch (why) {
    return isMissing(why);
  }
  return false;
}
