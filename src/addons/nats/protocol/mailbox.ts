import type { SchedulerLike } from 'rxjs';
import type { BrokerStream } from '../../../base/contract/broker.js';
import { KEEPALIVE_MS } from './channel.js';
import { type Packet, readPacket } from './packet.js';
import { Timers } from './timers.js';

/** What was read is deleted after this time, or from this size on. */
const PURGE_MS = 1_000;
const PURGE_BYTES = 32 * 2 ** 20;

export interface MailboxConfig {
  readonly stream: BrokerStream;
  readonly clock: SchedulerLike;
  receive(packet: Packet, position: number): void;
}

/** Reads the subject of one process in a stream of the pool, and deletes what it has read. */
export class Mailbox {
  private readonly config: MailboxConfig;
  private readonly timers: Timers;
  private readonly purgeSoon: () => void;
  private unfollow: () => void;
  private read = 0;
  private bytesToPurge = 0;
  private packets = 0;

  constructor(config: MailboxConfig) {
    this.config = config;
    this.timers = new Timers(config.clock);
    this.purgeSoon = this.timers.throttled(PURGE_MS, () => this.purge());
    this.unfollow = this.follow();
    let before = -1;
    this.timers.every(2.5 * KEEPALIVE_MS, () => {
      const { packets } = this;
      // On a slow line a packet may be on its way. The answer comes behind it, but may be passed on first.
      if (packets === before) config.stream.info(() => this.timers.after(0, () => this.followAgain(packets)));
      before = packets;
    });
  }

  close(): void {
    this.timers.stop();
    this.unfollow();
    this.purge();
  }

  /** A stream that has lost its end, as by a power loss, repeats positions that the reader has passed. */
  private followAgain(packets: number): void {
    if (this.packets > packets) return;
    this.unfollow();
    this.unfollow = this.follow();
  }

  private follow(): () => void {
    this.read = 0;
    return this.config.stream.follow(1, (position, bytes) => {
      const packet = readPacket(bytes);
      this.read = position;
      this.packets++;
      this.bytesToPurge += bytes.length;
      if (this.bytesToPurge >= PURGE_BYTES) this.purge();
      else this.purgeSoon();
      if (packet) this.config.receive(packet, position);
    });
  }

  private purge(): void {
    this.bytesToPurge = 0;
    if (this.read === 0) return;
    this.config.stream.purge(this.read + 1, (...[fault]) => {
      // A server that has died in a purge may count from 1 again. Another try would delete what is not read yet.
      if (fault) this.read = 0;
    });
  }
}
