import type { Pausable, Pauser } from '../contract/pause.js';
import type { Stage } from '../contract/source.js';

// RxJS has no backpressure, so stages must find each other across operators that know nothing of them:
// 1. An outlet follows the `destination` of its subscriber to the next inlet. That ends at a Subject, as in `share`.
// 2. An inlet that gets a value asks which outlet is emitting. That ends at an operator that emits later, as `delay` does.
// 3. For a Subject with such an operator behind it, a full inlet asks the same where values enter its subscription.
// 4. For a Subject with such an operator before it, the subscriber that feeds the Subject becomes a stage: a relay.
// All but the second use internals of RxJS 7. Without those the second is left, and the limit for sources that cannot wait.

/** On a subscriber: its inlet. */
const INLET = Symbol.for('rearguard.inlet');
/** On a subscriber: the inlet behind it learns who feeds it. */
const WATCHED = Symbol.for('rearguard.watched');
/** On the global object, only during an emission: the outlet that emits. */
const EMITTING = Symbol.for('rearguard.emitting');

/** A subscriber of RxJS, with the internals that link it to its neighbours. */
interface Link {
  next(value: unknown): void;
  readonly destination?: Link | null;
  readonly _finalizers?: unknown;
  [INLET]?: Pauser;
  [WATCHED]?: true;
}

/** Returns the outlet whose emission has led to this call, if there is one. */
export const emittingOutlet = (): Pausable | undefined => (globalThis as { [EMITTING]?: Pausable })[EMITTING];

/** Runs `work` as an emission of this outlet, or of none. */
function emitAs(outlet: Pausable | undefined, work: () => void): void {
  const outer = emittingOutlet();
  if (outer === outlet) return work();
  setEmitting(outlet);
  try {
    work();
  } finally {
    setEmitting(outer);
  }
}

function setEmitting(outlet: Pausable | undefined): void {
  if (outlet) Reflect.set(globalThis, EMITTING, outlet);
  else Reflect.deleteProperty(globalThis, EMITTING);
}

/** Only during a call of `readFor`. */
let reading: Pausable | undefined;

/** Returns the outlet of the stage whose read of an async iterable has led to this call, if there is one. */
export const readingOutlet = (): Pausable | undefined => reading;

/** Runs `read` for the stage with this outlet. If it reads the results of a pool, that pool waits for the outlet. */
export function readFor<V>(outlet: Pausable | undefined, read: () => V): V {
  const outer = reading;
  reading = outlet;
  try {
    return read();
  } finally {
    reading = outer;
  }
}

/** The output of a stage. It is paused while one of the stages that it feeds is full. */
export class Outlet implements Pausable {
  readonly pausedBy: Set<Pauser> = new Set();
  via: Pausable | undefined;
  /** Called when the last pause has ended. */
  onResume: (() => void) | undefined;
  /** Called by `fail`. */
  onFail: (() => void) | undefined;
  private inlets: readonly Pauser[] = [];
  /** Set during a batch. */
  private afterwards: (() => void)[] | undefined;
  private hasFailed = false;

  get isPaused(): boolean {
    return this.pausedBy.size > 0 && !this.hasFailed;
  }

  /** Looks for the next stage behind a subscriber. Returns the function that forgets it. */
  connect(subscriber: object): () => void {
    let last = subscriber as Link;
    while (!last[INLET] && last.destination?.destination) last = last.destination;
    if (last !== subscriber) last[INLET] ??= relay(last);
    const inlet = last[INLET];
    if (!inlet) return () => undefined;
    (subscriber as Link)[WATCHED] = true;
    this.inlets = [...this.inlets, inlet];
    return () => {
      const at = this.inlets.indexOf(inlet);
      this.inlets = this.inlets.filter((_, each) => each !== at);
      this.resumeFor(inlet);
    };
  }

  /** Runs `emit`, which emits any number of values. It must look at `isPaused` before each, and call `emitted` after each. */
  batch(emit: () => void): void {
    if (this.afterwards) return emitAs(this, emit);
    const afterwards: (() => void)[] = [];
    this.afterwards = afterwards;
    try {
      emitAs(this, emit);
    } finally {
      this.afterwards = undefined;
      for (const work of afterwards) work();
    }
  }

  /** Only a value can cause a pause. So the first one always passes, and a notifier of `takeUntil` is heard. */
  emitted(): void {
    for (const inlet of this.inlets) inlet.pauseIfFull(this);
  }

  afterBatch(work: () => void): void {
    this.afterwards?.push(work);
  }

  resumeFor(pauser: Pauser): void {
    if (this.pausedBy.delete(pauser) && this.pausedBy.size === 0) this.onResume?.();
  }

  /** The stage ends with an error. No pause may hold that up. */
  fail(): void {
    this.hasFailed = true;
    this.onFail?.();
  }
}

/** The input of a stage. While it is full, it pauses each outlet that sends it a value. */
export class Inlet implements Pauser {
  private readonly stage: Pick<Stage, 'outlet'> | undefined;
  private readonly paused = new Set<Pausable>();
  private subscriber: Link | undefined;
  /** Number of values since the inlet became full, with the one that filled it. */
  private excess = 0;

  constructor(stage: Pick<Stage, 'outlet'> | undefined, subscriber?: object) {
    this.stage = stage;
    this.subscriber = subscriber as Link | undefined;
  }

  get outlet(): Pausable | undefined {
    return this.stage?.outlet;
  }

  get isFull(): boolean {
    return this.excess > 0;
  }

  /** Runs `subscribe`. What that emits at once does not come from the outlet in whose callback this may be called. */
  connect(subscriber: object, subscribe: () => void): void {
    this.subscriber = subscriber as Link;
    this.subscriber[INLET] = this;
    emitAs(undefined, subscribe);
  }

  /** Called for each value that arrives at or above the high mark. */
  fill(): void {
    const count = ++this.excess;
    // Again at each power of two, because operators may have subscribed to something new.
    if ((count & (count - 1)) === 0 && this.subscriber) this.watchEntries(this.subscriber);
    this.pauseEmitting();
  }

  /** Called at the low mark, and when no more values are accepted. */
  release(): void {
    if (!this.isFull) return;
    this.excess = 0;
    // Each gets to emit a value, even if the first fills the inlet again.
    const outlets = [...this.paused];
    this.paused.clear();
    for (const outlet of outlets) outlet.resumeFor(this);
  }

  pauseIfFull(outlet: Pausable): void {
    if (!this.isFull || outlet.pausedBy.has(this) || waitsFor(this, outlet)) return;
    this.paused.add(outlet);
    outlet.pausedBy.add(this);
  }

  private pauseEmitting(): void {
    const outlet = this.isFull && emittingOutlet();
    if (!outlet) return;
    this.pauseIfFull(outlet);
    if (outlet.via) this.pauseIfFull(outlet.via);
  }

  /** Finds the subscribers that begin the chains which end in this one, and listens to them. */
  private watchEntries(link: Link): void {
    const { _finalizers: owned, next } = link;
    const earlier = Array.isArray(owned) ? owned.filter((each) => each?.destination) : [];
    for (const each of earlier) this.watchEntries(each);
    if (earlier.length > 0 || link[WATCHED] || link === this.subscriber) return;
    link[WATCHED] = true;
    link.next = (value) => {
      next.call(link, value);
      this.pauseEmitting();
    };
  }
}

/** Makes the last subscriber of a chain a stage that holds nothing: if it is paused, it pauses all that feed it. */
function relay(last: Link): Inlet {
  const outlet = new Outlet();
  const inlet = new Inlet({ outlet }, last);
  const { next } = last;
  outlet.onResume = () => inlet.release();
  last.next = (value) => {
    const emitting = emittingOutlet();
    if (emitting) {
      const { via } = emitting;
      emitting.via = outlet;
      next.call(last, value);
      emitting.via = via;
    } else outlet.batch(() => next.call(last, value));
    if (outlet.isPaused) inlet.fill();
  };
  return inlet;
}

/** Whether an inlet cannot be emptied while `target` is paused, because results are fed back into the pipe. */
const waitsFor = ({ outlet }: Pauser, target: Pausable): boolean =>
  outlet === target || (outlet !== undefined && [...outlet.pausedBy].some((later) => waitsFor(later, target)));
