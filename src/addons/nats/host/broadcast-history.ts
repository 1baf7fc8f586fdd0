import type { Crew } from '../../../pool/extension.js';
import type { BroadcastMessage } from '../protocol/messages.js';
import type { Timers } from '../protocol/timers.js';

/** A controller that has been silent for so long is not expected back. */
const REMEMBER_MS = 600_000;

/** Knows which controller has sent each broadcast that a crew keeps for its new workers. */
export class BroadcastHistory {
  private readonly crew: Crew;
  private readonly timers: Timers;
  /** One for each of the broadcasts of the crew. */
  private senders: string[] = [];
  private readonly known = new Map<string, { readonly count: number }>();

  constructor(crew: Crew, timers: Timers) {
    this.crew = crew;
    this.timers = timers;
  }

  /** Passes a broadcast on unless the workers have had it: a controller repeats all of them in each session. */
  receive(controller: string, { message, index }: BroadcastMessage): void {
    const count = this.known.get(controller)?.count ?? 0;
    this.known.set(controller, { count: Math.max(count, index + 1) });
    if (index < count) return;
    this.senders.push(controller);
    this.crew.broadcast(message);
  }

  isOnlySender(controller: string): boolean {
    return this.known.size === 1 && this.known.has(controller);
  }

  forget(controller: string): void {
    if (!this.known.delete(controller)) return;
    const { crew, senders } = this;
    crew.broadcasts = crew.broadcasts.filter((_, at) => senders[at] !== controller);
    this.senders = senders.filter((each) => each !== controller);
  }

  /** Forgets a controller unless it comes back in time. */
  forgetLater(controller: string): void {
    const last = this.known.get(controller);
    if (last) this.timers.after(REMEMBER_MS, () => this.known.get(controller) === last && this.forget(controller));
  }
}
