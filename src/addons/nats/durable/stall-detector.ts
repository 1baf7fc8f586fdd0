import type { StreamInfo } from '../../../base/contract/broker.js';
import type { RemoteHost } from '../controller/remote-host.js';
import { LAG_MS, type StreamSymptom } from './run-store.js';

/** Notices a result stream through which nothing comes any more. Its server may report it as healthy all the same. */
export class StallDetector {
  private received = 0;
  private stalledMs = 0;

  /**
   * Counts time in which the server has answered. Returns what is wrong with the stream, once that has lasted too long.
   *
   * @param received - position of the last message that has come
   */
  check(ms: number, received: number, { last }: StreamInfo, hosts: readonly RemoteHost[]): StreamSymptom | undefined {
    const isUnread = received < last;
    const isWaiting = isUnread || hosts.some(cannotStore);
    this.stalledMs = isWaiting && received === this.received ? this.stalledMs + ms : 0;
    this.received = received;
    if (this.stalledMs <= LAG_MS) return undefined;
    return isUnread ? 'cannot be read' : 'takes no messages';
  }
}

/** Full storage has a time limit of its own. */
const cannotStore = ({ storeFault, isOverdue }: RemoteHost): boolean =>
  storeFault !== undefined && storeFault !== 'full' && !isOverdue;
