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
}

/** The input of a stage, which pauses what feeds it while it is full. */
export interface Pauser {
  /** The output of the same stage. While that is paused, this input may stay full. */
  readonly outlet: Pausable | undefined;
  /** Called by an output that has found it. */
  connected(): void;
  /** Pauses an output if this input is full, unless the input waits for that output. */
  pauseIfFull(outlet: Pausable): void;
}
