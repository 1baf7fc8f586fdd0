// Declares the private members of Node that the library uses. Code reaches them through these types, so the references
// of a member show what depends on it. The file holds only types, so it adds no module to the start of a worker.
//
// `_read`, `_write`, `_writev` and `_transform` are not listed: Node documents them for implementers of streams.

import type { Readable, Writable } from 'node:stream';

export interface ProcessInternals extends NodeJS.Process {
  /** Whether the process is exiting. It stays false if the application merely emits the `exit` event. */
  readonly _exiting?: boolean;
  /** Ends the process. `process.exit` calls it after the listeners of `exit`. */
  reallyExit(code: number): void;
  /** Lists the open sockets, servers and so on. They include Node's own stdout and stderr, if those are pipes. */
  _getActiveHandles(): { readonly fd?: number }[];
}

/** `process.stdout` or `process.stderr`. */
export interface StdioInternals extends Writable {
  /** The native handle of a terminal, pipe or socket. */
  readonly _handle?: { setBlocking?(isBlocking: boolean): number } | null;
  /** `needDrain` is the flag behind `writableNeedDrain`, which has no setter. */
  readonly _writableState?: { needDrain: boolean };
}

/** The class of a `Worker`'s `stdout` and `stderr`, which Node does not export. */
export type WorkerStdioClassName = 'ReadableWorkerStdio';

export interface WritableInternals extends Writable {
  /** Makes a stream usable again after it has ended or was destroyed. */
  _undestroy(): void;
}

export interface ReadableInternals extends Readable {
  readonly _readableState: ReadableState & {
    /** The destinations that were given to `pipe`. */
    readonly pipes: readonly Writable[];
  };
}

/** The part of `_readableState` that is also read from the streams of npm packages. */
export interface ReadableState {
  /** Whether the end of the stream has been pushed. Chunks may still be buffered. */
  readonly ended: boolean;
  /** The amount of buffered data. */
  readonly length?: number;
}
