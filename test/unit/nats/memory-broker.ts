import type { Delivery } from '../../../src/addons/nats/remote/broker.js';
import type { ChunkAddress, Reply, Report, WireTask } from '../../../src/addons/nats/remote/protocol.js';

interface Stored extends ChunkAddress {
  readonly tasks: readonly WireTask[];
  deliveries: number;
  dueAt: number;
  holder?: MemoryBroker | undefined;
}

const ACK_WAIT_MS = 2_000;
const latency = (ms = 1) => new Promise((resolve) => setTimeout(resolve, ms));

export const server = { chunks: new Set<Stored>(), clients: [] as MemoryBroker[], losesAcks: false };

/** Replaces `Broker` in tests that run in virtual time. test/nats/remote.test.ts covers the real one. */
export class MemoryBroker {
  readonly name = 'jobs';
  /** Set it to simulate a process that was killed or cut off. */
  isDown = false;
  private readonly listeners = new Map<string, (message: never) => unknown>();

  async open(): Promise<void> {
    server.clients.push(this);
  }

  async publishChunk(address: ChunkAddress, tasks: readonly WireTask[]) {
    if (!this.isDown) server.chunks.add({ ...address, tasks, deliveries: 0, dueAt: 0 });
    return () => {};
  }

  async storedChunks(caller: string) {
    return new Set([...server.chunks].filter((each) => each.caller === caller).map(({ chunk }) => chunk));
  }

  purge(caller: string): void {
    for (const each of server.chunks) if (each.caller === caller && !this.isDown) server.chunks.delete(each);
  }

  consume(_ackWait: unknown, demand: () => number, receive: (delivery: Delivery) => void) {
    const poll = setInterval(
      () => {
        for (const stored of this.isDown ? [] : server.chunks) {
          if (stored.holder && !stored.holder.isDown) stored.dueAt = Date.now() + ACK_WAIT_MS;
          if (stored.dueAt <= Date.now() && demand() > 0) receive(this.deliver(stored));
        }
        // Different periods, so that no machine is always the first to ask.
      },
      5 + (server.clients.indexOf(this) % 4),
    );
    return { ackWait: ACK_WAIT_MS, done: Promise.resolve(), wake() {}, stop: () => clearInterval(poll) };
  }

  async report(caller: string, report: Report) {
    await latency();
    if (this.isDown) return 'no answer';
    const [reply = 'not connected'] = this.send(caller, report);
    await latency();
    return reply;
  }

  answerReports(caller: string, answer: (report: Report) => Reply): void {
    this.listen(caller, answer);
  }

  broadcast(to: string, message: unknown): void {
    if (!this.isDown) void latency().then(() => this.send(to, message));
  }

  listen(to: string, receive: (message: never) => unknown): void {
    this.listeners.set(to, receive);
  }

  async close(): Promise<void> {
    this.isDown = true;
  }

  private send(to: string, message: unknown): unknown[] {
    const receivers = server.clients.filter(({ isDown, listeners }) => !isDown && listeners.has(to));
    return receivers.map(({ listeners }) => listeners.get(to)?.(message as never));
  }

  private deliver(stored: Stored): Delivery {
    Object.assign(stored, { holder: this, dueAt: Date.now() + ACK_WAIT_MS });
    const deliveries = ++stored.deliveries;
    const nak = (delay = 0) => this.isDown || Object.assign(stored, { holder: undefined, dueAt: Date.now() + delay });
    const ack = () => (this.isDown || (server.losesAcks && deliveries === 1) ? nak(30) : server.chunks.delete(stored));
    return { ...stored, lease: { deliveries, ack, nak }, read: async () => stored.tasks };
  }
}
