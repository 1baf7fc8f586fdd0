import { SmallSet } from '../../collections/small-set.js';
import type { WorkerId } from '../../contract/task.js';
import type { RemoteHost } from './remote-host.js';

/**
 * Knows on which host each slot is. The plan takes all idle slots for equal, but other controllers may keep a host busy.
 * So an idle slot changes places with one on a host that has room.
 */
export class SlotPlacement {
  private readonly hostOfSlot = new Map<WorkerId, RemoteHost>();
  private readonly withRoom = new SmallSet<RemoteHost>();
  /** Hosts on which tasks of this controller may wait. */
  private readonly crowded = new SmallSet<RemoteHost>();
  private nextSlot = 1;

  hostOf(slot: WorkerId): RemoteHost | undefined {
    return this.hostOfSlot.get(slot);
  }

  add(host: RemoteHost): WorkerId {
    this.put(this.nextSlot, host);
    return this.nextSlot++;
  }

  remove(slot: WorkerId): void {
    const host = this.hostOfSlot.get(slot);
    if (!host) return;
    this.hostOfSlot.delete(slot);
    host.idle.delete(slot);
    host.busy.delete(slot);
    this.changed(host);
  }

  /** Returns the host that is to get the next tasks of a slot. */
  choose(slot: WorkerId): RemoteHost | undefined {
    const host = this.hostOfSlot.get(slot);
    const better = host?.idle.has(slot) && !host.hasRoom && host.phase === 'serving' && this.alternativeTo(host);
    if (!host || !better) return host;
    const other = better.idle.first as WorkerId;
    this.put(slot, better);
    this.put(other, host);
    return better;
  }

  setBusy(slot: WorkerId, isBusy: boolean): void {
    const host = this.hostOfSlot.get(slot);
    if (!host || !(isBusy ? host.idle : host.busy).delete(slot)) return;
    (isBusy ? host.busy : host.idle).add(slot);
    host.mayYield ||= isBusy;
    this.changed(host);
  }

  changed(host: RemoteHost): void {
    if (host.hasRoom) this.withRoom.add(host);
    else this.withRoom.delete(host);
    if (host.mayYield && host.busy.size > host.room) this.crowded.add(host);
    else this.crowded.delete(host);
  }

  /** Asks for tasks that wait on one host while another has room. */
  rebalance(): void {
    if (this.crowded.size === 0 || this.withRoom.size === 0) return;
    for (const host of this.crowded) {
      const better = this.alternativeTo(host);
      if (!better) continue;
      host.channel.send({ type: 'yield', count: Math.min(better.idle.size, better.room - better.busy.size) });
      host.mayYield = false;
      this.changed(host);
    }
  }

  private put(slot: WorkerId, host: RemoteHost): void {
    this.remove(slot);
    this.hostOfSlot.set(slot, host);
    host.idle.add(slot);
    this.changed(host);
  }

  private alternativeTo({ details }: RemoteHost): RemoteHost | undefined {
    const labels = details.labels.join();
    for (const host of this.withRoom) if (host.details.labels.join() === labels) return host;
    return undefined;
  }
}
