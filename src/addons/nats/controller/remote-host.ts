import { SmallSet } from '../../../base/collections/small-set.js';
import type { StreamFault } from '../../../base/contract/broker.js';
import type { HostDetails } from '../../../base/contract/pool-status.js';
import type { MemberState } from '../../../base/contract/quorum.js';
import type { WorkerId } from '../../../base/contract/task.js';
import type { MemberHandle } from '../../../pool/extension.js';
import type { Channel } from '../protocol/channel.js';
import type { DownMessage, UpMessage } from '../protocol/messages.js';

/** A host, as a controller sees it during one session. */
export class RemoteHost {
  /** Position in the order of arrival, from 1. */
  readonly number: number;
  readonly session: string;
  readonly hostId: string;
  readonly channel: Channel<DownMessage, UpMessage>;
  name = '';
  details: HostDetails = { labels: [], slots: 0, held: 0, oldestMs: 0, workers: [] };
  /** Set once it has said who it is. */
  member: MemberHandle | undefined;
  /** Its workers have the serializer of the pool, or neither has one. */
  canDecode = false;
  phase: 'serving' | 'leaving' | 'stopping' | 'stopped' | 'lost' = 'serving';
  hasFailed = false;
  /** It seems sick, and gets no tasks for a while. */
  isSetAside = false;
  /** See `Unreadable`. */
  innocent: readonly WorkerId[] = [];
  silentMs = 0;
  /** It has been silent for `hostTimeout`. */
  isOverdue = false;
  /** Idle slots that the plan does not have while the host is silent. */
  withheld = 0;
  /** Number of its packets that were confirmed to it, by its last heartbeat. */
  confirmed = 0;
  storeFault: StreamFault['kind'] | undefined;
  /** Slots that other controllers leave to this one. */
  room: number = Number.POSITIVE_INFINITY;
  readonly idle: SmallSet<WorkerId> = new SmallSet();
  readonly busy: SmallSet<WorkerId> = new SmallSet();
  /** False after it was asked for tasks that wait, until there may be new ones. */
  mayYield = false;
  tasks = 0;
  busyMs = 0;

  constructor(number: number, session: string, hostId: string, channel: RemoteHost['channel']) {
    this.number = number;
    this.session = session;
    this.hostId = hostId;
    this.channel = channel;
  }

  get slots(): WorkerId[] {
    return [...this.busy, ...this.idle];
  }

  /** Whether one more task would begin at once. */
  get hasRoom(): boolean {
    return this.takesTasks && this.idle.size > 0 && this.busy.size < this.room;
  }

  get takesTasks(): boolean {
    return this.phase === 'serving' && !this.isOverdue && !this.isSetAside;
  }

  get state(): MemberState {
    const { phase } = this;
    if (phase !== 'serving' && phase !== 'leaving') return phase;
    if (this.isOverdue) return 'lost';
    return this.busy.size > 0 ? 'busy' : 'idle';
  }

  report(): void {
    this.member?.report(this.state);
  }
}
