/** Keeps a message in the result stream while something in it was not taken. */
export interface Pin {
  readonly position: number;
  holders: number;
}

/** The messages of the result stream that a next controller would need. */
export class Pins {
  /** The message that is being handled. */
  current: Pin = { position: 0, holders: 0 };
  private readonly held = new Set<Pin>();

  get oldest(): number {
    let oldest = Number.POSITIVE_INFINITY;
    for (const { position } of this.held) oldest = Math.min(oldest, position);
    return oldest;
  }

  moveTo(position: number): void {
    this.current = { position, holders: 0 };
  }

  hold(pin: Pin = this.current): Pin {
    if (pin.holders++ === 0) this.held.add(pin);
    return pin;
  }

  release(pin: Pin): void {
    if (--pin.holders === 0) this.held.delete(pin);
  }
}
