import type { Pausable, Pauser, Ticket } from '../contract/pause.js';
import type { Stage } from '../contract/source.js';
import { Held } from './held.js';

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
/** On the global object, only while an inlet is full: what the copies of the package share. */
const SHARED = Symbol.for('rearguard.pauses');

/** A subscriber of RxJS, with the internals that link it to its neighbours. */
interface Link {
  next(value: unknown): void;
  readonly closed?: boolean;
  add?(teardown: () => void): void;
  readonly destination?: Link | null;
  readonly _finalizers?: unknown;
  [INLET]?: Pauser;
  [WATCHED]?: true;
}

interface Shared {
  fullInlets: number;
  emitting: Pausable | undefined;
}

const shared = (): Shared | undefined => (globalThis as { [SHARED]?: Shared })[SHARED];

function countFullInlets(change: number): void {
  const state = shared() ?? { fullInlets: 0, emitting: undefined };
  state.fullInlets += change;
  if (state.fullInlets > 0) Reflect.set(globalThis, SHARED, state);
  else Reflect.deleteProperty(globalThis, SHARED);
}

/** Only during a call of `emitAs`. */
let emitting: Pausable | undefined;

/** Returns the outlet whose emission has led to this call, if there is one. */
export const emittingOutlet = (): Pausable | undefined => shared()?.emitting ?? emitting;

/** Runs `work` as an emission of this outlet, or of none. */
function emitAs(outlet: Pausable | undefined, work: () => void, state: Shared | undefined): void {
  const outer = emitting;
  const outerOfAll = state?.emitting;
  emitting = outlet;
  if (state) state.emitting = outlet;
  try {
    work();
  } finally {
    emitting = outer;
    if (state) state.emitting = outerOfAll;
  }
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
  /** For each subscriber, the end of its chain of operators. */
  private ends: readonly Link[] = [];
  inlets: readonly Pauser[] = [];
  hold: Pausable['hold'];
  /** Chains of operators that lead to no stage. They get a relay once one may be needed. */
  private loose: readonly Link[] = [];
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
    if (last[INLET] || last !== subscriber) (subscriber as Link)[WATCHED] = true;
    last[INLET]?.connected();
    const isLoose = !last[INLET] && last !== subscriber;
    this.setEnds([...this.ends, last], isLoose ? [...this.loose, last] : this.loose);
    // Whoever has paused it may not have known of this subscriber, and pauses it again at the next value.
    for (const pauser of [...this.pausedBy]) this.resumeFor(pauser);
    return () => {
      this.setEnds(without(this.ends, last), without(this.loose, last));
      if (last[INLET]) this.resumeFor(last[INLET]);
    };
  }

  feedsOnly(pauser: Pauser): boolean {
    return this.ends.every((last) => last[INLET] === pauser);
  }

  /** Runs `emit`, which emits any number of values. It must look at `isPaused` before each, and call `emitted` after each. */
  batch(emit: () => void): void {
    const state = shared();
    if (this.afterwards) return emitAs(this, emit, state);
    // While no inlet is full, no pipe pays for a relay.
    if (state && this.loose.length > 0) {
      for (const last of this.loose) last[INLET] ??= relay(last);
      this.setEnds(this.ends, []);
    }
    const afterwards: (() => void)[] = [];
    this.afterwards = afterwards;
    try {
      emitAs(this, emit, state);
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

  private setEnds(ends: readonly Link[], loose: readonly Link[]): void {
    this.ends = ends;
    this.loose = loose;
    this.inlets = ends.flatMap((last) => last[INLET] ?? []);
  }
}

function without<V>(values: readonly V[], value: V): V[] {
  const at = values.indexOf(value);
  return values.filter((_, each) => each !== at);
}

/** The input of a stage. While it is full, it pauses each outlet that sends it a value. */
export class Inlet implements Pauser {
  readonly holds: boolean | undefined;
  carried: Ticket | undefined;
  private readonly stage: Pick<Stage, 'outlet' | 'awaitsTurn'> | undefined;
  private readonly paused = new Set<Pausable>();
  private subscriber: Link | undefined;
  /** Number of values since the inlet became full, with the one that filled it. */
  private excess = 0;
  /** The excess at which it looks for new subscriptions next. */
  private watchAt = 1;
  /** An outlet has found it by its subscriber. */
  isConnected = false;

  constructor(stage: Pick<Stage, 'outlet' | 'awaitsTurn' | 'holds'> | undefined, subscriber?: object) {
    this.holds = stage?.holds;
    this.stage = stage;
    this.subscriber = subscriber as Link | undefined;
  }

  get outlet(): Pausable | undefined {
    return this.stage?.outlet;
  }

  get isFull(): boolean {
    return this.excess > 0;
  }

  /** Whether it has paused an outlet that feeds something else too, such as a Subject. */
  get hasPausedShared(): boolean {
    for (const outlet of this.paused) if (!outlet.feedsOnly(this)) return true;
    return false;
  }

  /** Whether it waits for a loop of which nothing is known. */
  get waitsForLoop(): boolean {
    return endsInLoop(this);
  }

  connected(): void {
    this.isConnected = true;
  }

  /** Runs `subscribe`. What that emits at once does not come from the outlet in whose callback this may be called. */
  connect(subscriber: object, subscribe: () => void): void {
    this.subscriber = subscriber as Link;
    this.subscriber[INLET] = this;
    emitAs(undefined, subscribe, shared());
  }

  /** Returns a value that arrives, as `Held` if it has a ticket. */
  hold(value: unknown): unknown {
    const ticket = this.holds && (emittingOutlet()?.hold?.(this.carried) ?? this.carried);
    this.carried = undefined;
    return ticket ? new Held(value, ticket) : value;
  }

  /** No value will arrive any more. If the source is complete, what it has kept back was filtered out. */
  settle(isComplete: boolean): void {
    const { carried } = this;
    this.carried = undefined;
    carried?.release(isComplete);
  }

  /** Called for each value that arrives at or above the high mark. */
  fill(): void {
    const count = ++this.excess;
    if (count === 1) countFullInlets(1);
    // That takes time for each open subscription. So it is repeated only if values keep coming.
    if (count >= this.watchAt && this.subscriber) {
      this.watchAt = 2 * count;
      this.watchEntries(this.subscriber);
    }
    this.pauseEmitting();
  }

  /** Called at the low mark, and when no more values are accepted. */
  release(): void {
    if (!this.isFull) return;
    this.excess = 0;
    this.watchAt = Math.min(this.watchAt, 256);
    countFullInlets(-1);
    // Each gets to emit a value, even if the first fills the inlet again.
    const outlets = [...this.paused];
    this.paused.clear();
    for (const outlet of outlets) outlet.resumeFor(this);
  }

  pauseIfFull(outlet: Pausable): void {
    if (!this.isFull || outlet.pausedBy.has(this) || waitsFor(this, outlet)) return;
    // The call whose turn it is may need the same source.
    if (this.stage?.awaitsTurn && !outlet.feedsOnly(this)) return;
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
    const origin = emittingOutlet();
    if (origin) {
      const { via } = origin;
      origin.via = outlet;
      next.call(last, value);
      origin.via = via;
    } else outlet.batch(() => next.call(last, value));
    if (outlet.isPaused && !last.closed) inlet.fill();
  };
  last.add?.(() => inlet.release());
  return inlet;
}

/** Whether an inlet cannot be emptied while `target` is paused, because results are fed back into the pipe. */
const waitsFor = ({ outlet }: Pauser, target: Pausable): boolean =>
  outlet === target || (outlet !== undefined && [...outlet.pausedBy].some((later) => waitsFor(later, target)));

const endsInLoop = ({ outlet }: Pauser): boolean => !outlet || [...outlet.pausedBy].some(endsInLoop);
