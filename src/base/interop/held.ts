import type { Producer, Ticket } from '../types/pipeline.js';

/** A value that waits in a stage, with the ticket that tells a journal when the stage is done with it. */
export class Held {
  readonly value: unknown;
  readonly ticket: Ticket;

  constructor(value: unknown, ticket: Ticket) {
    this.value = value;
    this.ticket = ticket;
  }
}

/** Unlike `instanceof`, this does not throw for a revoked proxy. */
export function isHeld(value: unknown): value is Held {
  try {
    return value instanceof Held;
  } catch {
    return false;
  }
}

/** Unwraps a value and releases its ticket, if any, without acknowledging it. */
export function dropHeld(value: unknown): unknown {
  if (!isHeld(value)) return value;
  value.ticket.release(false);
  return value.value;
}

/** Emits a value that may have a ticket. Only downstream stages hold it afterwards. */
export function emitHeld(value: unknown, outlet: Producer, observer: { next(value: unknown): void }): void {
  if (!isHeld(value)) return observer.next(value);
  value.ticket.propagate(outlet, () => observer.next(value.value));
  value.ticket.release(true);
}

/** An iterator that holds the ticket of its last value until the next one is asked for. */
export interface HoldingIterator {
  /** Returns that ticket, if there is one. The caller holds it from now on. */
  handOverTicket(): Ticket | undefined;
}
