// How two stages of a pipe talk. They may be of different copies of the package, so a change needs new symbols in
// interop/pause.ts.

/** The output of a stage, which later stages can pause. */
export interface Pausable {
  /** The inputs that have paused it. It emits nothing while there is one. */
  readonly pausedBy: Set<Pauser>;
  /** The relay that the value which is being emitted has passed last. It is paused as well. */
  via: Pausable | undefined;
  /** Whether the operators behind all its subscribers lead to this input. */
  feedsOnly(pauser: Pauser): boolean;
  resumeFor(pauser: Pauser): void;
  /** Calls `work` when the values that are being emitted together have all been emitted. */
  afterBatch(work: () => void): void;
  /** The inputs that the operators behind its subscribers lead to. */
  readonly inlets: readonly Pauser[];
  /** Set by a journal. Returns one ticket for the value that is being emitted and the `earlier` ones. */
  hold?: ((earlier: Ticket | undefined) => Ticket | undefined) | undefined;
}

/** The input of a stage, which pauses what feeds it while it is full. */
export interface Pauser {
  /** The output of the same stage. While that is paused, this input may stay full. */
  readonly outlet: Pausable | undefined;
  /** Called by an output that has found it. */
  connected(): void;
  /** Pauses an output if this input is full, unless the input waits for that output. */
  pauseIfFull(outlet: Pausable): void;
  /** Whether its stage takes tickets. */
  readonly holds?: boolean | undefined;
  /** The ticket of the values that were emitted for it since the last one arrived. */
  carried?: Ticket | undefined;
}

/** Goes with a result of a journal from stage to stage. The result is taken when all its holders are done with it. */
export interface Ticket {
  /** Each holder calls this once: when it is done with the value, or when it drops it. */
  release(isDone: boolean): void;
  /** Runs `emit`, which emits something that is made of the value. The stages that get it hold the ticket too. */
  passOn(outlet: Pausable, emit: () => void): void;
}
