import type { HostNotice } from '../protocol/messages.js';
import { packetListener } from '../protocol/packet.js';
import { serverCheck } from '../protocol/server-outages.js';
import { oneController, parseSessionId } from '../protocol/subjects.js';
import type { RunStore } from './run-store.js';

const TICK_MS = 500;

/**
 * Measures the silence of hosts while a controller waits for the lead, so that it need not wait for dead ones afterwards.
 * A host that holds tasks keeps sending heartbeats to its last controller. They need no JetStream.
 */
export class HostSilence {
  private readonly heardAt = new Map<string, number>();
  /** Time in which the server has answered. */
  private listenedMs = 0;
  private unsubscribe: (() => void) | undefined;

  constructor({ broker, timers, options }: RunStore) {
    const noticed = (notice: HostNotice): void => {
      if (notice.type === 'heartbeat') this.heardAt.set(parseSessionId(notice.session).hostId, this.listenedMs);
    };
    this.unsubscribe = broker.subscribe(oneController(options.name, '*'), packetListener(noticed));
    const hasServer = serverCheck(broker);
    const tick = (): void => {
      if (!this.unsubscribe) return;
      if (hasServer()) this.listenedMs += TICK_MS;
      timers.after(TICK_MS, tick);
    };
    timers.after(TICK_MS, tick);
  }

  /** At least so long had the host been silent at `stop`. */
  msOf(hostId: string): number {
    return Math.max(0, this.listenedMs - (this.heardAt.get(hostId) ?? 0) - TICK_MS);
  }

  /** Call this while the leader lives: it may give tasks to a host that has sent no heartbeat yet. */
  restart(): void {
    this.listenedMs = 0;
    this.heardAt.clear();
  }

  stop(): void {
    this.unsubscribe?.();
    this.unsubscribe = undefined;
  }
}
