import { SmallSet } from '../../../base/collections/small-set.js';
import type { WorkerId } from '../../../base/contract/task.js';
import type { RemoteHost } from './remote-host.js';

/** What the plan knows of the labels of slots. */
export interface SlotLabels {
  /** Whether a host has the labels that the tasks of a slot ask for. */
  fits(slot: WorkerId, host: RemoteHost): boolean;
  /** Whether a task of the slot has failed on the host. */
  hasFailedOn(slot: WorkerId, host: RemoteHost): boolean;
  /** The slot has moved to another host. */
  relabel(slot: WorkerId, host: RemoteHost): void;
}

const areAlike = (a: RemoteHost, b: RemoteHost): boolean => a.details.labels.join() === b.details.labels.join();

/**
 * Knows on which host each slot is. The plan takes all idle slots for equal, but other controllers may keep a host busy.
 * So an idle slot changes places with one on a host that has room.
 */
export class SlotPlacement {
  private readonly hostOfSlot = new Map<WorkerId, RemoteHost>();
  private readonly withRoom = new SmallSet<RemoteHost>();
  /** Hosts on which tasks of this controller may wait. */
  private readonly crowded = new SmallSet<RemoteHost>();
  private readonly labels: SlotLabels;
  private nextSlot = 1;

  constructor(labels: SlotLabels) {
    this.labels = labels;
  }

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
    if (!host?.idle.has(slot) || host.hasRoom || host.phase !== 'serving' || host.isSetAside) return host;
    const better = this.alternativeTo(host, [slot]);
    if (!better) return host;
    const other = better.idle.first as WorkerId;
    this.put(slot, better);
    this.put(other, host);
    this.labels.relabel(slot, better);
    this.labels.relabel(other, host);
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
      const better = this.alternativeTo(host, host.busy);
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

  /** Finds a host with room for the tasks of these slots. Its first idle slot may have tasks on their way, which go to `from` instead. */
  private alternativeTo(from: RemoteHost, slots: Iterable<WorkerId>): RemoteHost | undefined {
    const { labels } = this;
    for (const host of this.withRoom) {
      if (labels.hasFailedOn(host.idle.first as WorkerId, from)) continue;
      if ([...slots].some((slot) => labels.hasFailedOn(slot, host))) continue;
      if (areAlike(host, from)) return host;
      if (labels.fits(host.idle.first as WorkerId, from) && [...slots].every((slot) => labels.fits(slot, host)))
        return host;
    }
    return undefined;
  }
}
