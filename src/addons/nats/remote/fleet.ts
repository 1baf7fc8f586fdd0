import type { MachineStatus } from './protocol.js';

/** A machine is forgotten after it has missed this many heartbeats. */
const MAX_SILENCE = 10;
/** A task that has failed on this many machines is not tried on more. */
const MAX_FAILED_MACHINES = 3;
const MIN_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 5_000;
/** For each machine, one chunk runs, one waits there, one waits on the server, and one is being reported. */
const CHUNKS_PER_MACHINE = 4;
const MAX_BYTES_IN_FLIGHT = 32 * 2 ** 20;

interface Member {
  readonly status: MachineStatus;
  /** Number of heartbeats since its last message. */
  silence: number;
  /** Number of tasks that have failed on it and succeeded elsewhere, since it was last healthy. */
  falseFailures: number;
}

/** What a caller knows about the machines. */
export class Fleet {
  private readonly members = new Map<string, Member>();
  /** Whether all machines have had time to announce themselves. */
  isDiscovered = false;
  private slots = 0;

  get size(): number {
    return this.members.size;
  }

  update(status: MachineStatus): void {
    if (status.slots === 0) return this.remove(status.id);
    const known = this.members.get(status.id);
    const falseFailures = known && !status.isHealthy ? known.falseFailures : 0;
    this.slots += status.slots - (known?.status.slots ?? 0);
    this.members.set(status.id, { status, silence: 0, falseFailures });
  }

  private remove(id: string): void {
    this.slots -= this.members.get(id)?.status.slots ?? 0;
    this.members.delete(id);
  }

  /** Called once per heartbeat. */
  expire(): void {
    for (const [id, member] of this.members) if (++member.silence > MAX_SILENCE) this.remove(id);
  }

  /** Returns how many tasks must be in flight to keep all machines busy. More would only delay other callers. */
  capacity(chunkSize: number, bytesPerTask: number): number {
    const ahead = this.slots + CHUNKS_PER_MACHINE * this.size * chunkSize;
    return this.slots + Math.max(1, Math.min(ahead, Math.floor(MAX_BYTES_IN_FLIGHT / bytesPerTask)));
  }

  /** Whether a task that has failed on these machines is itself at fault, or no other machine could tell. */
  confirmsFailure(failedOn: ReadonlySet<string>): boolean {
    const machines = [...failedOn].flatMap((id) => this.members.get(id) ?? []);
    if (machines.some(({ status }) => status.isHealthy)) return true;
    if (machines.filter(({ falseFailures }) => falseFailures === 0).length >= MAX_FAILED_MACHINES) return true;
    return this.isDiscovered && machines.length === this.size;
  }

  /** Records that a task has succeeded after it had failed on these machines. */
  blame(failedOn: ReadonlySet<string>): void {
    for (const id of failedOn) {
      const member = this.members.get(id);
      if (member) member.falseFailures++;
    }
  }

  /** See `Reply.backoff`. */
  backoffOf(id: string): number {
    const count = this.members.get(id)?.falseFailures ?? 0;
    return count === 0 || this.size === 1 ? 0 : Math.min(MAX_BACKOFF_MS, MIN_BACKOFF_MS * 2 ** (count - 1));
  }
}
